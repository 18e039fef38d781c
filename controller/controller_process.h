// ControllerProcess: a complete controller.
//
// It opens the data directory, creates quorum, driver, services, listeners and
// probes from a validated node file, and stops them in reverse order. main.cc
// creates one; tests create several in one process. RequestStop is thread-safe
// and may be called for signals; the owner calls everything else. After
// `quorum recover` has sent metadata, Wait stops and creates all components
// again, and the process continues.
//
// Errors of Start have one sentence for the user: DIRECTORY_LOCKED,
// NOT_FORMATTED, WRONG_IDENTITY, CORRUPT_LOG, ADDRESS_IN_USE and others. Wait
// returns the error that ended the process. Only a clean stop writes the
// clean-stop marker.
#ifndef BARNABAS_CONTROLLER_CONTROLLER_PROCESS_H_
#define BARNABAS_CONTROLLER_CONTROLLER_PROCESS_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "storage/env/logging.h"

namespace barnabas::controller {

class ControllerProcess {
 public:
  // `levels` must outlive this object.
  static absl::StatusOr<std::unique_ptr<ControllerProcess>> Start(
      const v1::ControllerNodeConfig& config, env::LogLevels* levels);

  // Stops immediately if Wait was not called.
  virtual ~ControllerProcess() = default;

  virtual void RequestStop() = 0;
  // Waits until a stop is requested or an error occurs, then stops everything.
  virtual absl::Status Wait() = 0;

  // The ports in use, if the node file specifies 0.
  virtual int32_t peer_port() const = 0;
  virtual int32_t http_port() const = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_CONTROLLER_PROCESS_H_
