"""Tests the package with TLS, on a real cluster and on small gRPC servers."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import threading
import unittest

import barnabas
import grpc
from barnabas import Admin, Consumer, Producer, Tls, TlsError
from barnabas._api import message_class
from barnabas._cluster import Cluster
from harness import commands, dev_cluster
from harness.commands import ask, run, wait_for
from live_cluster import PATIENCE_S

CERTS = 'barnabas security certs'
CA = 'data/dev-tls/ca'
EXPIRED = '--not-before 2020-01-01 --valid-for 1d'


def issue(name, folder=None, flags=''):
    folder = folder or name
    run(f'{CERTS} issue user {name} {folder} --ca {CA} {flags}')
    return Tls(ca_file=f'{CA}/ca.crt', certificate_file=f'{folder}/tls.crt',
               key_file=pathlib.Path(folder, 'tls.key'))


class TlsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        os.chdir(commands.prepare([
            'tools/cli/barnabas', 'broker/barnabas-broker',
            'controller/barnabas-controller']))
        cls.addClassCleanup(run, 'barnabas dev stop', check=False)
        dev_cluster.start('--tls --data data')
        cls.address = ask('dev status')['nodes'][0]['endpoint']
        cls.tls = issue('alice')

    def serve(self, folder=None, **methods):
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
            grpc.method_handlers_generic_handler('barnabas.v1.Discovery', {
                name: grpc.unary_unary_rpc_method_handler(method)
                for name, method in methods.items()})])
        if folder:
            key, certificate, ca = (
                pathlib.Path(folder, name).read_bytes()
                for name in ('tls.key', 'tls.crt', 'ca.crt'))
            port = server.add_secure_port(
                '127.0.0.1:0',
                grpc.ssl_server_credentials([(key, certificate)], ca, True))
        else:
            port = server.add_insecure_port('127.0.0.1:0')
        server.start()
        self.addCleanup(server.stop, None)
        return f'127.0.0.1:{port}'

    def test_blocking_clients(self):
        with Admin(self.address, tls=self.tls) as admin:
            admin.create_topic('orders')
        with Producer(self.address, tls=self.tls) as producer:
            producer.send('orders', 'one')
        with Consumer(self.address, 'orders', group='a',
                      tls=self.tls) as consumer:
            self.assertEqual(b'one', next(iter(consumer)).value)

    def test_a_worker(self):
        with Admin(self.address, tls=self.tls) as admin:
            admin.create_topic('jobs')
            admin.create_queue('workers', 'jobs')
        with Producer(self.address, tls=self.tls) as producer:
            producer.send('jobs', 'one')
        with (barnabas.Worker(self.address, 'workers', tls=self.tls) as worker,
              next(iter(worker)) as job):
            pass
        self.assertEqual((b'one', None), (job.value, job.error))

    def test_the_port_of_kafka_is_named(self):
        with (self.assertRaisesRegex(barnabas.UnavailableError, 'Kafka'),
              Admin(dev_cluster.kafka_bootstrap(), tls=self.tls) as admin):
            admin.list_topics()

    def test_asyncio_clients(self):
        async def round_trip(address, tls):
            async with barnabas.AsyncAdmin(address, tls=tls) as admin:
                await admin.create_topic('b')
            async with barnabas.AsyncProducer(address, tls=tls) as producer:
                await producer.send('b', 'two')
            async with barnabas.AsyncConsumer(address, 'b', group='b',
                                              tls=tls) as consumer:
                return [one.value async for one in consumer.records(limit=1)]

        self.assertEqual([b'two'],
                         asyncio.run(round_trip(self.address, self.tls)))

    def test_each_client_names_the_cause_of_a_refusal(self):
        run(f'{CERTS} init other && {CERTS} issue node old --ca {CA} {EXPIRED} '
            f'--host 127.0.0.1 --cluster-id={ask("dev status")["clusterId"]}')
        for address, tls, cause in [
                (self.address, None, 'requires TLS'),
                (self.address, Tls(), 'unknown CA'),
                (self.address, Tls(ca_file=f'{CA}/ca.crt'),
                 'requires a client certificate'),
                (self.address, issue('foreign', flags='--ca other'),
                 'did not accept the client certificate'),
                (self.address, dataclasses.replace(self.tls, server_name='x.y'),
                 'not valid for the name x.y'),
                (self.serve('old'), self.tls, 'has expired'),
                (self.serve(), self.tls, 'is a plaintext port')]:
            with (self.assertRaisesRegex(TlsError, cause),
                  Admin(address, tls=tls) as admin):
                admin.list_topics()
            with (self.assertRaisesRegex(TlsError, cause),
                  Producer(address, tls=tls) as producer):
                producer.send('t', 'x')
            with (self.assertRaisesRegex(TlsError, cause),
                  Consumer(address, 't', group='g', tls=tls) as consumer):
                next(iter(consumer))

    def test_cas_with_a_byte_order_mark_or_an_expired_copy_work(self):
        old = run(f'openssl x509 -in {CA}/ca.crt -signkey {CA}/ca.key '
                  '-days -1').stdout
        for prefix in ('\ufeff', old):
            pathlib.Path('cas.crt').write_text(
                prefix + pathlib.Path(CA, 'ca.crt').read_text(), 'utf-8')
            with Admin(self.address, tls=dataclasses.replace(
                    self.tls, ca_file='cas.crt')) as admin:
                admin.list_topics()

    def test_a_key_that_grpcio_refuses_is_named(self):
        tls = dataclasses.replace(self.tls, certificate_file='odd.crt',
                                  key_file='odd.key')
        for name, key in (('P-521', 'ec -pkeyopt ec_paramgen_curve:P-521'),
                          ('Ed25519', 'ed25519'), ('RSA-PSS', 'rsa-pss')):
            run(f'openssl req -x509 -newkey {key} -nodes -keyout odd.key '
                f'-out odd.crt -subj /CN=odd -CA {CA}/ca.crt -CAkey {CA}/ca.key'
                ' -addext basicConstraints=CA:FALSE'
                ' -addext extendedKeyUsage=clientAuth')
            # Debian's grpcio has OpenSSL, and grpcio from PyPI has BoringSSL.
            with (contextlib.nullcontext() if grpc.__file__.startswith('/usr/')
                  else self.assertRaisesRegex(TlsError, f'odd.crt .* {name}'),
                  Admin(self.address, tls=tls) as admin):
                admin.list_topics()

    def test_unusable_files_are_refused_at_once(self):
        for tls, cause in [
                (Tls(ca_file='absent'), 'absent cannot be read'),
                (Tls(ca_file='alice/tls.key'), 'no valid CAs'),
                (dataclasses.replace(self.tls, key_file=f'{CA}/ca.key'),
                 'not a certificate and its unencrypted key'),
                (issue('late', flags=EXPIRED), 'expired at 2020-01-02'),
                (issue('early', flags='--not-before $(date -I -d +9days)'),
                 'not yet valid')]:
            with self.assertRaisesRegex(TlsError, cause):
                Admin(self.address, tls=tls)
        with self.assertRaisesRegex(ValueError, 'key_file'):
            Tls(certificate_file='alice/tls.crt')
        with self.assertRaisesRegex(TypeError, 'barnabas.Tls'):
            Admin(self.address, tls=True)

    def test_new_calls_use_valid_changes_and_running_calls_finish(self):
        released = threading.Event()
        self.addCleanup(released.set)

        def name_caller(_, context):
            [name] = context.auth_context()['x509_common_name']
            return message_class('GetServerInfoResponse')(
                version=name.decode()).SerializeToString()

        def hold(*_):
            released.wait(PATIENCE_S)
            return b''

        def caller():
            return cluster.call_at(address, 'Discovery/GetServerInfo',
                                   PATIENCE_S).version

        address = self.serve('data/dev-tls/node-100',
                             GetServerInfo=name_caller, DescribeCluster=hold)
        cluster = Cluster(address, issue('first', 'renewed'))
        self.addCleanup(cluster.close)
        running = cluster.start(address, 'Discovery/DescribeCluster', {})
        with self.assertLogs('barnabas', 'WARNING') as logs:
            run('cp alice/tls.key renewed')
            wait_for('a warning', lambda: caller() and logs.output, PATIENCE_S)
        self.assertEqual('first', caller())
        issue('second', 'renewed')
        wait_for('the new certificate', lambda: caller() == 'second',
                 PATIENCE_S)
        released.set()
        self.assertIsNone(running.exception(PATIENCE_S))
        caller()
        self.assertEqual(1, len(cluster._channels._calls))


if __name__ == '__main__':
    unittest.main()
