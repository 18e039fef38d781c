// Reads the values of settings as Kafka does. They may contain any bytes.
#ifndef BARNABAS_METADATA_CONFIG_KAFKA_VALUES_H_
#define BARNABAS_METADATA_CONFIG_KAFKA_VALUES_H_

#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/setting.h"

namespace barnabas::config {

// Whether the value is a list, on which APPEND and SUBTRACT work.
bool IsListSetting(const Setting& setting);
// Returns the elements without spaces, each one once.
std::vector<std::string> ElementsOfList(std::string_view list);

// Removes the spaces and the case that Kafka ignores. A number that only Kafka
// permits becomes our nearest limit. The result is not validated.
std::string PlainValueOf(const Setting& setting, std::string_view value);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_KAFKA_VALUES_H_
