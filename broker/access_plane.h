// AccessPlane: the parts of a broker that identify callers and record
// decisions.
//
// Its loop runs the calls that have waited for a login or a quota. It also
// reviews the open streams when the rules change, and twice a second, because
// credentials expire and a slow disk delays the notice of a change.
// BrokerProcess creates it.
#ifndef BARNABAS_BROKER_ACCESS_PLANE_H_
#define BARNABAS_BROKER_ACCESS_PLANE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/v1/config.pb.h"
#include "broker/authentication/authenticator.h"
#include "broker/cluster/saved_metadata.h"
#include "broker/relay/relay.h"
#include "broker/requests/metadata_notifier.h"
#include "broker/service/security_service.h"
#include "broker/service/service_context.h"
#include "client/serving/access/admission.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {

class AccessPlane final : private MetadataWatcher {
 public:
  // All must exist until Stop has returned.
  struct Deps {
    const v1::BrokerNodeConfig* config = nullptr;
    const ServiceContext* context = nullptr;
    MetadataNotifier* metadata = nullptr;
    const SavedMetadata* saved = nullptr;
    // For the data directory.
    env::FileSystem* files = nullptr;
    std::string directory = {};
    Relay* relay = nullptr;
    env::Registry* registry = nullptr;
    // See rpc::kOpenPeerListener.
    bool open_peer_listener = false;
  };

  // Error: INVALID_NODE_FILE.
  static absl::StatusOr<std::unique_ptr<AccessPlane>> Start(const Deps& deps);
  // Call it after the listeners have shut down.
  void Stop();

  // Completes the context of the listener that it names.
  void Fill(BrokerContext* context) const;
  // `context` is complete, and outlives the listener.
  rpc::Admission::Options AdmissionFor(const BrokerContext* context);
  SecurityDeps security() {
    return {recorder_.get(), &hashing_, deps_.open_peer_listener};
  }

  // These are thread-safe. Without metadata, the rules are the saved ones.
  rpc::KnownRules Rules() const;
  // Returns an error if the node file needs a higher feature level.
  absl::Status CheckLevel() const;
  void AddFindings(internal::v1::BrokerFaults* faults) const;

 private:
  explicit AccessPlane(const Deps& deps);

  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override;
  void Review();
  void ReviewRepeatedly();

  const Deps deps_;

  std::unique_ptr<rpc::AccessRecorder> recorder_;
  // Null without the section `authentication`.
  std::unique_ptr<Authenticator> authenticator_;
  // The rules of the last review. Accessed on the loop only.
  std::shared_ptr<const access::Rules> reviewed_ = access::NoRules();
  env::ThreadPool hashing_{{.name = "new passwords", .tasks_max = 16}};
  env::ThreadEventLoop loop_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ACCESS_PLANE_H_
