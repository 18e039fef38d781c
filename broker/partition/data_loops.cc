#include "broker/partition/data_loops.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace barnabas::broker {
namespace {

// FNV-1a. Abseil's hash has another seed in each process.
uint64_t StableHash(const TopicId& topic) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const uint8_t byte : topic.bytes()) {
    hash = (hash ^ byte) * 0x100000001b3;
  }
  // The low bits alone depend only on the low bits of each byte.
  return hash ^ (hash >> 32);
}

}  // namespace

DataLoops::DataLoops(const env::Clock* clock, const std::string& name,
                     size_t count, env::Histogram* lag) {
  for (size_t i = 0; i < count || i == 0; ++i) {
    threads_.push_back(
        std::make_unique<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
            .clock = clock, .name = absl::StrCat(name, "-", i), .lag = lag}));
    loops_.push_back(threads_.back().get());
  }
}

DataLoops::DataLoops(std::vector<env::EventLoop*> loops)
    : loops_(std::move(loops)) {
  CHECK(!loops_.empty()) << "partitions need a loop";
}

env::EventLoop* DataLoops::For(const TopicPartition& key) const {
  return At(StableHash(key.topic) + static_cast<size_t>(key.partition.value()));
}

env::EventLoop* DataLoops::At(size_t turn) const {
  return loops_[turn % loops_.size()];
}

void DataLoops::Stop() {
  for (const std::unique_ptr<env::ThreadEventLoop>& thread : threads_) {
    thread->Stop();
  }
}

}  // namespace barnabas::broker
