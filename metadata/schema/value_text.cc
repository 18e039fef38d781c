#include "metadata/schema/value_text.h"

#include <re2/re2.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "proto/types/json_string.h"
#include "proto/types/text.h"

namespace barnabas::schema {
namespace {

constexpr int64_t kSecondsPerDay = 86'400;

int64_t PowerOfTen(int digits) {
  return digits == 0 ? 1 : 10 * PowerOfTen(digits - 1);
}

template <typename Real>
void AppendAnyReal(Real value, std::string* json) {
  if (!std::isfinite(value))
    return AppendString(std::isnan(value) ? "NaN"
                        : value > 0       ? "Infinity"
                                          : "-Infinity",
                        json);
  char buffer[32];
  const std::string_view text(
      buffer, std::to_chars(buffer, buffer + sizeof(buffer), value).ptr);
  json->append(text);
  if (std::ranges::none_of(text, [](char c) { return c == '.' || c == 'e'; }))
    json->append(".0");
}

void AppendDigits(char before, int64_t value, int digits, std::string* json) {
  char text[10] = {before};
  for (int i = digits; i > 0; --i, value /= 10)
    text[i] = static_cast<char>('0' + value % 10);
  json->append(text, digits + 1);
}

// Whether JSON can hold a text as it is. It tests eight bytes at once.
bool IsPlainText(std::string_view text) {
  constexpr uint64_t kOnes = 0x0101'0101'0101'0101;
  // The high bit of some byte is set if a byte is special.
  const auto special = [](uint64_t word) {
    return word | (word + kOnes) | (word - kOnes * ' ') |
           ((word ^ (kOnes * '"')) - kOnes) | ((word ^ (kOnes * '\\')) - kOnes);
  };
  uint64_t word = kOnes * ' ';
  if (text.size() < sizeof(word)) {
    for (const char c : text) word = word << 8 | static_cast<uint8_t>(c);
    return (special(word) & kOnes << 7) == 0;
  }
  uint64_t found = 0;
  for (size_t at = 0; at < text.size(); at += sizeof(word)) {
    std::memcpy(&word, &text[std::min(at, text.size() - sizeof(word))],
                sizeof(word));
    found |= special(word);
  }
  return (found & kOnes << 7) == 0;
}

void Negate(std::string& bytes) {
  int carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, carry >>= 8) {
    carry += static_cast<uint8_t>(~*byte);
    *byte = static_cast<char>(carry);
  }
}

}  // namespace

void AppendZigZag(int64_t value, std::string* bytes) {
  uint64_t rest =
      (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
  for (; rest >= 0x80; rest >>= 7)
    bytes->push_back(static_cast<char>(rest | 0x80));
  bytes->push_back(static_cast<char>(rest));
}

void AppendReal(float value, std::string* json) { AppendAnyReal(value, json); }

// Prices and measurements have few decimals. Integer arithmetic gives the same
// text for them, in a fraction of the time.
void AppendReal(double value, std::string* json) {
  const double size = std::abs(value);
  const int64_t parts = size < 1e5 ? std::llrint(size * 1000) : 0;
  if (parts == 0 || static_cast<double>(parts) / 1000 != size)
    return AppendAnyReal(value, json);
  char text[16] = {'-'};
  char* end =
      std::to_chars(text + (value < 0 ? 1 : 0), text + 8, parts / 1000).ptr;
  *end++ = '.';
  int64_t rest = parts % 1000;
  do {
    *end++ = static_cast<char>('0' + rest / 100);
    rest = rest % 100 * 10;
  } while (rest != 0);
  json->append(text, end - text);
}

void AppendString(std::string_view text, std::string* json) {
  if (IsPlainText(text)) {
    json->push_back('"');
    json->append(text).push_back('"');
  } else {
    json->append(JsonQuoted(ToUtf8(text)));
  }
}

void AppendBase64(std::string_view bytes, std::string* json) {
  absl::StrAppend(json, "\"", absl::Base64Escape(AsAbsl(bytes)), "\"");
}

bool IsWritableTime(int64_t seconds) {
  return seconds >= -62'135'596'800 && seconds <= 253'402'300'799;
}

void AppendTime(int64_t value, TimeUnit unit, std::string* json) {
  using enum TimeUnit::Kind;
  const int64_t parts = PowerOfTen(unit.digits);
  const int64_t borrow = value % parts < 0 ? 1 : 0;
  const int64_t seconds =
      unit.kind == kDate ? value * kSecondsPerDay : value / parts - borrow;
  if (!IsWritableTime(seconds) ||
      (unit.kind == kTime && (seconds < 0 || seconds >= kSecondsPerDay)))
    return AppendInteger(value, json);
  AppendTime(seconds, value % parts + borrow * parts, unit, json);
}

void AppendTime(int64_t seconds, int64_t fraction, TimeUnit unit,
                std::string* json) {
  using enum TimeUnit::Kind;
  const absl::CivilSecond time = absl::CivilSecond(1970) + seconds;
  if (unit.kind != kTime) {
    AppendDigits('"', time.year(), 4, json);
    AppendDigits('-', time.month(), 2, json);
    AppendDigits('-', time.day(), 2, json);
  }
  if (unit.kind != kDate) {
    AppendDigits(unit.kind == kTime ? '"' : 'T', time.hour(), 2, json);
    AppendDigits(':', time.minute(), 2, json);
    AppendDigits(':', time.second(), 2, json);
    AppendDigits('.', fraction, unit.digits, json);
  }
  json->append(unit.kind == kTimestamp ? "Z\"" : "\"");
}

std::optional<int64_t> ParseTime(std::string text, TimeUnit unit) {
  using enum TimeUnit::Kind;
  if (unit.kind == kDate) text += "T00:00:00";
  if (unit.kind == kTime) text.insert(0, "1970-01-01T");
  if (unit.kind != kTimestamp) text += "Z";
  if (text.size() < 11 || text[4] != '-') return std::nullopt;
  if (text[10] == ' ') text[10] = 'T';
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr))
    return std::nullopt;
  const absl::Duration step = unit.kind == kDate
                                  ? absl::Hours(24)
                                  : absl::Seconds(1) / PowerOfTen(unit.digits);
  absl::Duration rest;
  const int64_t value =
      absl::IDivDuration(time - absl::UnixEpoch(), step, &rest);
  if (rest != absl::ZeroDuration()) return std::nullopt;
  return value;
}

void AppendDecimal(std::string_view bytes, int scale, std::string* json) {
  std::string rest(bytes);
  const bool negative = !rest.empty() && (rest[0] & 0x80) != 0;
  if (negative) Negate(rest);
  // The lowest digit comes first.
  std::string digits;
  while (!rest.erase(0, rest.find_first_not_of('\0')).empty() ||
         std::ssize(digits) <= scale) {
    int remainder = 0;
    for (char& byte : rest) {
      remainder = remainder << 8 | static_cast<uint8_t>(byte);
      byte = static_cast<char>(remainder / 10);
      remainder %= 10;
    }
    digits.push_back(static_cast<char>('0' + remainder));
  }
  if (scale > 0) digits.insert(scale, ".");
  json->append(negative ? "\"-" : "\"")
      .append(digits.rbegin(), digits.rend())
      .push_back('"');
}

std::optional<std::string> ParseDecimal(std::string_view text, int precision,
                                        int scale) {
  static const RE2& form =
      *new RE2(R"(([-+]?)(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d{1,4}))?)");
  std::string sign, digits, fraction, exponent;
  if (!RE2::FullMatch({text.data(), text.size()}, form, &sign, &digits,
                      &fraction, &exponent) ||
      (digits += fraction).empty())
    return std::nullopt;
  int64_t shift = scale - std::ssize(fraction) +
                  (exponent.empty() ? 0 : std::stoi(exponent));
  for (; digits.ends_with('0'); ++shift) digits.pop_back();
  if (digits.erase(0, digits.find_first_not_of('0')).empty()) shift = 0;
  if (shift < 0 || std::ssize(digits) + shift > precision) return std::nullopt;
  digits.append(shift, '0');
  std::string bytes(digits.size() / 2 + 2, '\0');
  for (const char digit : digits) {
    int carry = digit - '0';
    for (auto byte = bytes.rbegin(); byte != bytes.rend();
         ++byte, carry >>= 8) {
      carry += 10 * static_cast<uint8_t>(*byte);
      *byte = static_cast<char>(carry);
    }
  }
  if (sign == "-") Negate(bytes);
  while (bytes.size() > 1 &&
         bytes[0] == ((bytes[1] & 0x80) == 0 ? '\0' : '\xff'))
    bytes.erase(0, 1);
  return bytes;
}

}  // namespace barnabas::schema
