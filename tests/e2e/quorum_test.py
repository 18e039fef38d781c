"""Tests controllers that are killed, added, removed and replaced as leader.

    quorum_test.py BARNABAS BROKER CONTROLLER

Every topic whose creation was acknowledged must exist, whichever process ended.
"""

import concurrent.futures
import json
import threading

import grpc
from harness import dev_cluster
from harness.commands import ask, run, time_until, wait_for
from topic_creator import Creator

ROUNDS = 3


def quorum():
    """Returns the output of `quorum status`, or None without a leader."""
    done = run('barnabas quorum status -o json', check=False)
    return json.loads(done.stdout) if done.returncode == 0 else None


def leader_but(other=None):
    now = quorum()
    leads = now is not None and now['leaderId'] not in (-1, other)
    return now if leads else None


def voters(now):
    return sorted(each['id'] for each in now['replicas'] if each['voter'])


def kill_leaders():
    creator = Creator('kill')
    creator.start()
    try:
        for _ in range(ROUNDS):
            before = wait_for('a leader', leader_but)
            old = before['leaderId']
            made = len(creator.made)
            run('barnabas dev kill %d' % old)
            seconds = time_until('another leader',
                                 lambda old=old: leader_but(old))
            after = wait_for('its term', lambda old=old: leader_but(old))
            assert after['term'] > before['term']
            wait_for('the loop goes on',
                     lambda made=made: len(creator.made) > made + 3)
            print('controller %d killed, %d leads after %.2f s' %
                  (old, after['leaderId'], seconds))
            run('barnabas dev resume %d' % old)
    finally:
        creator.stop()
    creator.check()


def transfer_during_changes():
    """A transfer or removal leaves no change with an unknown outcome."""
    run('barnabas topic create t')
    [broker, *_] = [node['endpoint'] for node in ask('dev status')['nodes']
                    if int(node['id']) >= 100]
    ended = threading.Event()

    def change(first):
        with grpc.insecure_channel(broker) as channel:
            alter = channel.unary_unary('/barnabas.v1.TopicAdmin/AlterTopics')
            for value in range(first, first + 100_000):
                if ended.is_set():
                    break
                # Sets retention.ms of the topic "t" to nine digits.
                alter(b'\n\x1e\n\1t\x12\x19\n\x0cretention.ms\x12\t%d' % value,
                      timeout=60)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        changing = [pool.submit(change, n * 10**8) for n in (1, 2, 3)]
        try:
            for heir in (1, 2, 3) * 2:
                run('barnabas quorum transfer-leader %d' % heir)
            addresses = {int(node['id']): node['endpoint']
                         for node in ask('dev status')['nodes']}
            for _ in range(4):
                old = wait_for('a leader', leader_but)['leaderId']
                run('barnabas quorum remove %d --yes' % old)
                wait_for('another leader', lambda old=old: leader_but(old))
                run('barnabas quorum add %d@%s' % (old, addresses[old]))
        finally:
            ended.set()
    for each in changing:
        each.result()
    assert ask('topic describe t')['settings']


def change_voters():
    creator = Creator('change')
    creator.start()
    try:
        told = run('barnabas dev add controller').stderr
        command = told[told.index('barnabas quorum add'):].split('\n')[0]
        run(command)
        now = wait_for('four voters', lambda: quorum())
        assert voters(now) == [1, 2, 3, 4], now
        old = now['leaderId']
        run('barnabas quorum remove %d --yes' % old)
        now = wait_for('another leader', lambda: leader_but(old))
        assert voters(now) == [i for i in (1, 2, 3, 4) if i != old], now
        heir = [i for i in voters(now) if i != now['leaderId']][0]
        run('barnabas quorum transfer-leader %d' % heir)
        assert quorum()['leaderId'] == heir
    finally:
        creator.stop()
    creator.check()


def log_start():
    done = run('barnabas quorum describe -o json', check=False)
    return int(json.loads(done.stdout)['logStart']) if done.stdout else 0


def join_behind_a_snapshot():
    """Adds a broker that needs a snapshot, because the log begins later."""
    for number in range(6):
        run('barnabas topic create wide-%d -p 50 -r 1' % number)
    start = wait_for('a trimmed log', log_start)
    print('the log begins at offset %d' % start)
    run('barnabas dev add broker')
    brokers = json.loads(run('barnabas broker list -o json').stdout)['brokers']
    assert len(brokers) == 4, brokers
    # It knows topics that were created before it joined.
    endpoint = brokers[-1]['endpoints'][0]
    described = run('barnabas --bootstrap %s:%d topic describe wide-0' % (
        endpoint['host'], endpoint['port']))
    assert 'wide-0' in described.stdout, described.stdout


def look_inside():
    """Returns records and snapshots of a running controller."""
    nodes = json.loads(run('barnabas dev status -o json').stdout)
    data = nodes['data'] + '/controller-4/data'
    told = json.loads(run('barnabas inspect meta %s -o json' % data).stdout)
    assert told['entries'] and told['snapshots'], told
    kinds = {kind for entry in told['entries']
             for record in entry['entry']['records'] for kind in record}
    assert 'topic' in kinds and 'partition' in kinds, kinds
    shown = run('barnabas inspect meta %s --snapshot' % data).stdout
    assert 'bootstrap' in shown and 'wide-0' in shown, shown


def restart_all():
    run('barnabas dev stop')
    run('barnabas dev start')
    now = wait_for('a leader', leader_but)
    assert len(voters(now)) == 3, now
    run('barnabas topic create afterwards')


class QuorumTest(dev_cluster.ClusterTest):

    # Logs are trimmed early, so a new node begins with a snapshot.
    flags = '--controllers 3 --brokers 3 --snapshot-bytes 4000'

    def test_0_the_leader_is_transferred_during_changes(self):
        transfer_during_changes()

    def test_1_leaders_are_killed(self):
        self.assertEqual([1, 2, 3], voters(leader_but()))
        kill_leaders()

    def test_2_voters_change(self):
        change_voters()

    def test_3_a_controller_joins_behind_a_snapshot(self):
        join_behind_a_snapshot()

    def test_4_the_metadata_can_be_inspected(self):
        look_inside()

    def test_5_all_nodes_restart(self):
        restart_all()


if __name__ == '__main__':
    dev_cluster.main()
