"""Cases for pytest, which inherits the variables of another cluster."""

import json
import multiprocessing
import os
import signal

import confluent_kafka
import pytest
from barnabas import Admin, Producer
from barnabas.testing import Cluster, ClusterError

pytestmark = pytest.mark.barnabas(topics=['orders'], secure=False)


def broker_of(cluster):
    nodes = json.loads(cluster.run('dev', 'status', '-o', 'json'))['nodes']
    return next(node for node in nodes if node['id'] == 100)


@pytest.fixture(autouse=True)
def variables_are_restored():
    yield
    assert os.environ['BARNABAS_USER'] == 'production'
    assert 'KAFKA_BOOTSTRAP_SERVERS' not in os.environ


@pytest.mark.barnabas(secure=True)
def test_marks_combine_and_all_clients_log_in(barnabas_cluster):
    cluster = barnabas_cluster
    assert os.environ['KAFKA_BOOTSTRAP_SERVERS'] == cluster.kafka_bootstrap
    assert os.environ['BARNABAS_CERT'] == cluster.tls.certificate_file
    assert 'BARNABAS_USER' not in os.environ
    assert cluster.run('topic', 'list', '-o', 'name') == 'orders\n'
    with Admin(cluster.bootstrap, tls=cluster.tls) as admin:
        assert admin.list_roles()['admin'] == [admin.who_am_i().principal]
    producer = confluent_kafka.Producer(cluster.kafka_config)
    assert 'orders' in producer.list_topics(timeout=60).topics


def test_faults_change_the_state_of_a_node():
    with Cluster(controllers=3) as cluster:
        assert (cluster.brokers, cluster.controllers) == ([100], [1, 2, 3])
        for step, state in ((cluster.kill, 'DEAD'), (cluster.resume, 'RUNNING'),
                            (cluster.pause, 'PAUSED')):
            step(100)
            assert broker_of(cluster)['state'] == state
        assert len(cluster.logs(100, lines=2).splitlines()) == 2
        with pytest.raises(ClusterError, match='no node 7'):
            cluster.kill(7)
    assert not cluster.data.exists()
    cluster.close()
    with pytest.raises(ClusterError, match='is closed'):
        cluster.run('topic', 'list')


@pytest.mark.filterwarnings('ignore:.*fork:DeprecationWarning')
def test_a_forked_child_uses_the_cluster_but_does_not_stop_it(barnabas_cluster):
    def produce():
        with barnabas_cluster, Producer(barnabas_cluster.bootstrap) as producer:
            producer.send('orders', 'tea').result()
            barnabas_cluster.run('produce', 'orders', input='milk\n')

    child = multiprocessing.get_context('fork').Process(target=produce)
    child.start()
    child.join()
    assert child.exitcode == 0
    assert 'tea\nmilk\n' == barnabas_cluster.run(
        'consume', 'orders', '-o', 'start', '-e')


def test_close_reports_a_crash():
    cluster = Cluster()
    os.kill(int(broker_of(cluster)['pid']), signal.SIGKILL)
    cluster._process.wait(timeout=120)
    assert not cluster.data.exists()
    with pytest.raises(ClusterError, match='broker 100'):
        cluster.close()


@pytest.mark.parametrize('options, error, text', [
    ({'flags': ['--colour-of-logs']}, ClusterError, '--colour-of-logs'),
    ({'program': 'missing'}, ClusterError, 'missing was not found'),
    ({'timeout': 0}, ClusterError, 'not ready in 0 s'),
    ({'topics': 'orders'}, TypeError, 'as lists'),
])
def test_a_failed_start_names_the_cause(options, error, text):
    with pytest.raises(error, match=text):
        Cluster(**options)
