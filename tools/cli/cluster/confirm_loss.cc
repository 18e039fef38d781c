// `cluster confirm-loss`.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/cluster/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

absl::Status RunConfirmLoss(Session& session,
                            const std::vector<std::string>& subjects,
                            bool all) {
  if (all != subjects.empty()) {
    return UsageError("give either subjects or --all",
                      "barnabas cluster confirm-loss 'topic orders'");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::ConfirmLossesRequest request;
  for (const std::string& subject : subjects) request.add_subjects(subject);
  request.set_all(all);
  request.set_request_id(session.RequestId());
  request.set_validate_only(true);
  ASSIGN_OR_RETURN(v1::ConfirmLossesResponse reply,
                   admin->cluster().ConfirmLosses(request));
  std::vector<std::string> reported;
  for (const v1::ConfirmedLosses& result : reply.results()) {
    if (!result.has_error()) reported.push_back(result.subject());
  }
  const bool dry = !session.flags().writes.dry_run.empty();
  if (!dry && !reported.empty()) {
    RETURN_IF_ERROR(
        session.Confirm(absl::StrCat("End the reports of lost records for ",
                                     absl::StrJoin(reported, ", "), "?")));
    // A loss that happens during the question stays reported.
    request.set_until_ms(reply.newest_ms());
    request.set_validate_only(false);
    ASSIGN_OR_RETURN(reply, admin->cluster().ConfirmLosses(request));
  }
  std::vector<Outcome> outcomes;
  for (const v1::ConfirmedLosses& result : reply.results()) {
    outcomes.push_back(
        {result.subject(),
         result.has_error() ? FromProto(result.error()) : absl::OkStatus(),
         absl::StrCat(result.losses(),
                      result.losses() == 1 ? " loss" : " losses", " confirmed",
                      dry ? " (dry run)" : "")});
  }
  return PrintOutcomes(session, "subject", "confirmed", outcomes, TreeOf(reply),
                       "results");
}

}  // namespace

Command ClusterConfirmLoss() {
  auto subjects = std::make_shared<std::vector<std::string>>();
  auto all = std::make_shared<bool>(false);
  Command command{.name = "confirm-loss",
                  .summary = "End reports of lost records"};
  command.details =
      "`cluster health` reports RECORDS_LOST until an operator confirms it.\n"
      "This command changes no record.\n"
      "Example: barnabas cluster confirm-loss 'topic orders'";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {{.names = "--all",
                    .help = "Confirm all reported losses.",
                    .set = SetSwitch(all.get())}};
  command.arguments = {{.name = "SUBJECT",
                        .help = "A subject that `cluster health` shows.",
                        .min = 0,
                        .max = -1,
                        .set = AddText(subjects.get())}};
  command.run = [subjects, all](Session& session) {
    return RunConfirmLoss(session, *subjects, *all);
  };
  return command;
}

}  // namespace barnabas::cli
