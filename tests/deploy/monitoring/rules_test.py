"""Tests every alert rule on synthetic series, with `promtool test rules`."""

import re
import unittest

import promtool

GIB = 2**30
DAY = 86400
# Series are written 'INSTANCE METRIC{LABELS}'. A value is a constant, or in
# promtool's notation with one value a minute: 'FIRST+STEPxCOUNT'.
LEADER = {'c1 barnabas_raft_is_leader': 1, 'c2 barnabas_raft_is_leader': 0}
EXPIRY = 'b1 barnabas_tls_certificate_expiry_timestamp_seconds'
REPLACED = 'b1 barnabas_storage_replaced_logs_total'
CHANGED = 'b1 barnabas_storage_verify_failures_total'
FINDINGS = 'c1 barnabas_health_findings{kind="%s"}'
STARTED = 'b1 process_start_time_seconds'
OLDEST = 'b1 barnabas_transaction_oldest_age_seconds'
DROPPED = 'b1 barnabas_audit_dropped_lines_total'
REFUSED = 'b1 barnabas_connections_refused_total{reason="%s"}'
# The series of one queue on the brokers b1 and b2.
QUEUE = 'b%d barnabas_queue_%s{queue="emails",topic="signups"}'


def brokers(fenced, registered):
    return {**LEADER, 'c1 barnabas_fenced_brokers': fenced,
            'c1 barnabas_registered_brokers': registered}


def batches(failed, total='0+100x120'):
    return {'b1 barnabas_produce_errors_total': failed,
            'b1 barnabas_produce_requests_total': total}


def disk(free, per_minute, size=10000, reserve=None):
    """Returns the series of a disk that fills. All sizes are in GiB."""
    step = per_minute * GIB
    series = {
        'b1 barnabas_storage_free_bytes': f'{free * GIB}{-step:+}x120',
        'b1 barnabas_storage_used_bytes': f'{(size - free) * GIB}{step:+}x120'}
    if reserve is not None:
        series['b1 barnabas_storage_reserve_bytes'] = reserve * GIB
    return series


def latency(slow_of_1000):
    bucket = 'b1 barnabas_produce_latency_seconds_bucket{le="%s"}'
    return {bucket % 0.5: f'0+{1000 - slow_of_1000}x120',
            bucket % 4: '0+1000x120', bucket % '+Inf': '0+1000x120'}


def voters(running):
    return {**LEADER,
            **{f'c{i + 1} barnabas_raft_voters': 3 for i in range(running)}}


def follower(commit_index):
    return {'c1 barnabas_raft_commit_index': '10+10x120',
            'c2 barnabas_raft_commit_index': commit_index}


def descriptors(used):
    return {'b1 process_open_fds': used, 'b1 process_max_fds': 100}


def nonzero(metric, minutes):
    """Returns the cases of an alert on a gauge that should be 0."""
    return [('stays', minutes, {f'b1 {metric}': 1}),
            ('ends in time', None, {f'b1 {metric}': '1 ' * minutes + '0x120'})]


def moving(metric, before, after):
    """Returns the series of a queue whose coordinator changes in minute 3."""
    return {QUEUE % (1, metric): f'{before}x2 stale',
            QUEUE % (2, metric): f'_ _ _ {after}x120'}


def stored_total(metric):
    """Returns the cases of an alert on the growth of a total of a queue."""
    first, second = QUEUE % (1, metric), QUEUE % (2, metric)
    return [
        ('one', 2, {first: '0 0 1x120'}),
        ('while the coordinator changes', 3, moving(metric, 7, 8)),
        ('long ago', None, {first: 7}),
        ('only the coordinator changes', None, moving(metric, 7, 7)),
        ('two brokers report it', None, {first: 7, second: '_ _ 7 7 stale'}),
        ('the queue is created again', None, {first: '7 7 0x120'}),
        ('another queue has a lower total', None,
         {first: 7, first.replace('emails', 'other'): 0})]


# For each alert: the case, the minute in which the alert first fires (None for
# not within two hours), and the series.
CASES = {
    'PartitionsWithoutLeader': [
        ('one', 1, {**LEADER, 'c1 barnabas_leaderless_partitions': 1}),
        ('only in the old metadata of a follower', None,
         {**LEADER, 'c1 barnabas_leaderless_partitions': 0,
          'c2 barnabas_leaderless_partitions': 1})],
    'PartitionsBelowMinInSync': nonzero('barnabas_under_min_isr_partitions', 1),
    'NoActiveController': [
        ('only followers', 1, {'c1 barnabas_raft_is_leader': 0}),
        ('none answers', 1, {'c1 up': 0, 'b1 up': 1}),
        ('all targets disappear', 3,
         {'c1 up': '1 1 stale', 'c1 barnabas_raft_is_leader': '1 1 stale'}),
        ('an election', None, {'c1 barnabas_raft_is_leader': '1 0 1x120'})],
    'HalfOfBrokersDown': [
        ('two of four', 2, brokers(2, 4)),
        ('one of three', None, brokers(1, 3)),
        ('none registered yet', None, brokers(0, 0))],
    'ProduceErrors': [
        ('6%', 3, batches('0+6x120')),
        ('4%', None, batches('0+4x120')),
        ('one burst in an idle cluster', None,
         batches('0 0 0 50x120', '0 0 0 50x120'))],
    'DiskFull': [
        ('full', 2, {**disk(1, 0), 'b1 barnabas_storage_full': 1}),
        ('full, without a reserve', 2, disk(0, 0)),
        ('four hours left after one hour', 63, disk(601, 2)),
        ('the reserve is not free', 43, disk(601, 2, reserve=40)),
        ('waits for enough history', 32, disk(300, 2)),
        ('more than a quarter free', None, disk(601, 2, size=1000)),
        ('nearly full, but steady', None, disk(100, 0)),
        ('space is being freed', None, disk(100, -2))],
    'LogDamaged': nonzero('barnabas_storage_damaged_logs', 1),
    'CertificateExpiring': [
        ('two days left', 13, {EXPIRY: 2 * DAY + 600}),
        ('expired', 2, {EXPIRY: -DAY}),
        ('three days left', None, {EXPIRY: 3 * DAY})],
    'BrokerFenced': [('one', 30, brokers(1, 9)), ('none', None, brokers(0, 9))],
    'UnderReplicatedPartitions':
        nonzero('barnabas_under_replicated_partitions', 30),
    'NodeUnreachable': [
        ('down', 10, {'b1 up': 0}),
        ('a restart', None, {'b1 up': '1 0 0 0 1x120'})],
    'ProduceSlow': [('5%', 16, latency(50)), ('0.5%', None, latency(5))],
    'DiskSpaceLow': [('86%', 30, disk(1400, 0)), ('84%', None, disk(1600, 0))],
    'LogReplaced': [
        ('before the first scrape', 1, {REPLACED: 1, STARTED: 0}),
        ('while running', 3, {REPLACED: '0 0 1x120', STARTED: -DAY}),
        ('long ago', None, {REPLACED: 1, STARTED: -DAY})],
    'StoredBytesChanged': [
        ('before the first scrape', 1, {CHANGED: 1, STARTED: 0}),
        ('while running', 3, {CHANGED: '0 0 1x120', STARTED: -DAY}),
        ('long ago', None, {CHANGED: 1, STARTED: -DAY})],
    'LogCheckOverdue': nonzero('barnabas_storage_verify_overdue_logs', 60),
    'NodeFaulty': [
        *[(kind, 2, {FINDINGS % kind: 1}) for kind in (
            'CLOCK_DIFFERS', 'DISK_STALLED', 'DISK_FAILED', 'BROKER_ISOLATED',
            'METADATA_OUTDATED')],
        ('a short stall', None, {FINDINGS % 'DISK_STALLED': '1 1 0x120'}),
        ('a kind with its own alert', None, {FINDINGS % 'BROKER_FENCED': 1})],
    'RecordsLost': [
        ('in one scrape', 2, {FINDINGS % 'RECORDS_LOST': '0 0 1 0x120'}),
        ('none', None, {FINDINGS % 'RECORDS_LOST': 0})],
    'ReplicasOffline': nonzero('barnabas_offline_partitions', 15),
    'CompactionStopped':
        nonzero('barnabas_storage_uncompactable_partitions', 15),
    'ControllerMissing': [('one', 15, voters(2)), ('none', None, voters(3))],
    'ControllerBehind': [
        ('receives nothing', 16, follower(5)),
        ('is read earlier than the leader', None, follower('8+10x120'))],
    'FrequentElections': [
        ('one a minute', 21, {'c1 barnabas_raft_elections_total': '0+1x120'}),
        ('three', None, {'c1 barnabas_raft_elections_total': '0 1 2 3x120'})],
    'CertificateRenewalDue': [
        ('13 days left', 60, {EXPIRY: 13 * DAY}),
        ('15 days left', None, {EXPIRY: 15 * DAY})],
    'TlsFilesInvalid': nonzero('barnabas_tls_files_invalid', 10),
    'ConnectionLimitReached': [
        ('too many', 11, {REFUSED % 'over_limit': '0+1x120'}),
        ('another protocol', None, {REFUSED % 'wrong_preface': '0+1x120'})],
    'IssuerKeysUnavailable':
        nonzero('barnabas_health_findings{kind="ISSUER_KEYS"}', 10),
    'PeerListenerOpen':
        nonzero('barnabas_health_findings{kind="OPEN_PEER_LISTENER"}', 10),
    'AuditLinesDropped': [
        ('one', 3, {DROPPED: '0 0 1x120'}), ('long ago', None, {DROPPED: 1})],
    'NodeRestarting': [
        ('every minute', 5, {STARTED: '0+60x120'}),
        ('three times', None, {STARTED: '0 60 120 180x120'})],
    'FileDescriptorsLow': [
        ('81%', 15, descriptors(81)), ('79%', None, descriptors(79))],
    'GroupLagUnknown': nonzero('barnabas_group_lag_failures', 15),
    'QueueNearRetention': [
        ('76%', 5, {QUEUE % (1, 'retention_used_ratio'): 0.76}),
        ('the coordinator changes', 5, moving('retention_used_ratio', 1, 1)),
        ('74%', None, {QUEUE % (1, 'retention_used_ratio'): 0.74})],
    'QueueRecordsRemoved': stored_total('removed_total'),
    'QueueDeadLetters': stored_total('dead_letters_total'),
    'QueueDeadLettersBlocked': [
        ('the coordinator changes', 10, moving('dead', 1, 1)),
        ('written in time', None, {QUEUE % (1, 'dead'): '1x9 0x120'})],
    'QueueStopped': [
        ('the coordinator changes', 5, moving('stopped_partitions', 1, 1)),
        ('for a moment', None,
         {QUEUE % (1, 'stopped_partitions'): '1x4 0x120'})],
    'QueueLimitNear': [
        ('81%', 10, {'b1 barnabas_queue_unfinished_records': 1620000}),
        ('79%', None, {'b1 barnabas_queue_unfinished_records': 1580000})],
    'QueueProgressUnknown': nonzero('barnabas_queue_report_failures', 15),
    'TransactionOld': [
        ('901 s', 1, {OLDEST: 901}), ('899 s', None, {OLDEST: 899})],
    'RepairBlocked':
        nonzero('barnabas_health_findings{kind="REPAIR_BLOCKED"}', 10),
    'StoreForeign':
        nonzero('barnabas_health_findings{kind="REMOTE_FOREIGN"}', 5),
    'StoreDamaged':
        nonzero('barnabas_health_findings{kind="REMOTE_DAMAGED"}', 5),
    'BackupBehind':
        nonzero('barnabas_health_findings{kind="REMOTE_BEHIND"}', 15),
    'StoreUnavailable':
        nonzero('barnabas_health_findings{kind="REMOTE_UNAVAILABLE"}', 10),
    'MirrorBehind': [
        *nonzero('barnabas_health_findings{kind="MIRROR_BEHIND"}', 10),
        ('another controller becomes active', 10, {
            FINDINGS % 'MIRROR_BEHIND': '1x4 0x120',
            'c2 barnabas_health_findings{kind="MIRROR_BEHIND"}': '0x4 1x120'})],
    'MirrorStopped': [
        *nonzero('barnabas_health_findings{kind="MIRROR_STOPPED"}', 5),
        ('only behind', None, {FINDINGS % 'MIRROR_BEHIND': 1})],
}


def input_series(series, cluster='a', job='barnabas'):
    result = []
    for name, values in series.items():
        instance, metric, labels = re.fullmatch(
            r'(\w+) (\w+)\{?(.*?)\}?', name).groups()
        result.append({
            'series': f'{metric}{{job="{job}",barnabas_cluster="{cluster}",'
                      f'instance="{instance}",{labels}}}',
            'values': values if isinstance(values, str) else f'{values}x120'})
    return result


def fired(alert, cluster, minute, expected):
    """Returns a test of whether the alert has ever fired by `minute`."""
    return {
        'expr': 'group(count_over_time(ALERTS{alertstate="firing", '
                f'alertname="Barnabas{alert}", '
                f'barnabas_cluster="{cluster}"}}[1d]))',
        'eval_time': f'{minute}m',
        'exp_samples': [{'labels': '{}', 'value': 1}] if expected else []}


class RulesTest(unittest.TestCase):

    def assert_passes(self, test):
        done = promtool.test_rules([test], '1m')
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_promtool_accepts_the_rules(self):
        done = promtool.run('check', 'rules', '--lint-fatal', promtool.RULES)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_every_alert_has_a_firing_and_a_silent_case(self):
        alerts = re.findall(r'alert: Barnabas(\w+)', promtool.RULES.read_text())
        self.assertCountEqual(CASES, alerts)
        for alert, cases in CASES.items():
            self.assertEqual({first is None for _, first, _ in cases},
                             {True, False}, alert)

    def test_alerts_fire_at_the_expected_minute(self):
        # Each case is a cluster in the same Prometheus. This also shows that
        # the rules keep clusters apart.
        inputs, expectations = [], []
        for alert, cases in CASES.items():
            for name, first, series in cases:
                cluster = f'{alert}: {name}'
                inputs += input_series(series, cluster)
                silent_until = 120 if first is None else first - 1
                expectations.append(fired(alert, cluster, silent_until, False))
                if first is not None:
                    expectations.append(fired(alert, cluster, first, True))
        self.assert_passes({'input_series': inputs,
                            'promql_expr_test': expectations})

    def test_other_jobs_cause_no_alert(self):
        self.assert_passes({
            'input_series': input_series({'b1 up': 0, **descriptors(99)},
                                         job='other'),
            'promql_expr_test': [{'expr': 'ALERTS', 'eval_time': '20m'}]})

    def test_a_queue_alert_outlasts_a_move_and_ends_after_an_hour(self):
        series = {QUEUE % (1, 'dead_letters_total'): '0 1 1 stale',
                  QUEUE % (2, 'dead_letters_total'): '_ _ _ _ _ 1x120'}
        self.assert_passes({
            'input_series': input_series(series),
            'promql_expr_test': [
                {'expr': 'count(ALERTS{queue="emails", topic="signups"})',
                 'eval_time': f'{minute}m',
                 'exp_samples': [{'labels': '{}', 'value': 1}] * firing}
                for minute, firing in ((4, True), (59, True), (61, False))]})

    def test_a_notification_has_the_value_the_node_and_the_steps(self):
        self.assert_passes({
            'input_series': input_series(descriptors(81)),
            'alert_rule_test': [{
                'alertname': 'BarnabasFileDescriptorsLow', 'eval_time': '15m',
                'exp_alerts': [{
                    'exp_labels': {'job': 'barnabas', 'barnabas_cluster': 'a',
                                   'instance': 'b1', 'severity': 'ticket'},
                    'exp_annotations': {
                        'summary':
                            'A node is close to its limit of file descriptors.',
                        'description':
                            'Share of file descriptors in use: 81% (cluster a, '
                            'instance b1). What users notice: Nothing yet. At '
                            'the limit, it refuses connections and cannot open '
                            'logs.',
                        'runbook':
                            '1. Raise `LimitNOFILE` of the service or of the '
                            'container runtime. Wait for `barnabas broker '
                            'can-restart ID --wait` before the restart.'}}]}]})


if __name__ == '__main__':
    unittest.main()
