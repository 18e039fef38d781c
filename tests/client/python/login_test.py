"""Tests credentials, refusals and quotas with a scripted broker."""

import asyncio
import base64
import json
import threading
import time
import unittest
import unittest.mock

import barnabas
import grpc
from barnabas import ErrorCode, Password, TokenFile
from barnabas._api import message_class
from barnabas._login import Login
from live_cluster import TEMPORARY
from scripted_broker import (
    ASSIGNED,
    PATIENCE_S,
    READY,
    ScriptedCase,
    records,
    refusal,
)

CREATE = "barnabas security acl create --allow 'User:CN=a b'"


def token(life_s):
    claims = json.dumps({'exp': time.time() + life_s}).encode()
    return f'e30.{base64.urlsafe_b64encode(claims).decode().rstrip("=")}.c2ln'


def abort(context, code, **fields):
    error = message_class('Error')(**refusal(code, **fields)['error'])
    status = message_class('Status', 'google.rpc')(details=[{
        'type_url': 'type.googleapis.com/barnabas.v1.Error',
        'value': error.SerializeToString()}])
    context.set_trailing_metadata(
        [('grpc-status-details-bin', status.SerializeToString())])
    context.abort(grpc.StatusCode.UNKNOWN, 'no')


class LoginTest(ScriptedCase):

    def send(self, *results, **options):
        """Returns the error of one record whose attempts get `results`."""
        left = iter(results)
        self.broker.answer = lambda _: next(left, {})
        with barnabas.Producer(self.broker.address, **options) as producer:
            return producer.send('t', 'a').exception(PATIENCE_S)

    def test_every_call_has_the_password_and_the_client_name(self):
        self.assertIsNone(self.send(credentials=Password('a', 'b:c'),
                                    client_name='my café'))
        self.assertEqual({('Basic YTpiOmM=', 'my caf%C3%A9')}, {
            (each['authorization'], each['user-agent'].split(' grpc-')[0])
            for each in self.broker.headers})

    def test_the_file_is_read_again_after_an_expiry(self):
        file = TEMPORARY / 'token'
        file.write_text('old\r\n', 'utf-16')

        def produce(request, context):
            if ('authorization', 'Bearer old') in context.invocation_metadata():
                file.write_text('new\n')
                abort(context, ErrorCode.CREDENTIALS_EXPIRED)
            return {'results': [{}]}
        self.broker.Produce = produce
        self.assertIsNone(self.send(credentials=TokenFile(file),
                                    delivery_timeout=30))

    def test_a_batch_waits_as_long_as_the_quota_says(self):
        began = time.monotonic()
        self.assertIsNone(self.send(
            refusal(ErrorCode.QUOTA_EXCEEDED, retry_after_ms=400)))
        self.assertGreater(time.monotonic() - began, 0.4)

    def test_a_change_is_repeated_after_errors_without_effect(self):
        codes = [ErrorCode.QUOTA_EXCEEDED, ErrorCode.CREDENTIALS_EXPIRED]
        self.broker.CreateTopics = lambda _, context: (
            abort(context, codes.pop()) if codes else {'results': [{}]})
        with barnabas.Admin(self.broker.address) as admin:
            admin.create_topic('t')

    def test_a_refused_retry_is_an_unknown_outcome(self):
        for code, kind in (
                (ErrorCode.UNAUTHENTICATED, barnabas.AuthenticationError),
                (ErrorCode.TOPIC_PERMISSION_DENIED,
                 barnabas.PermissionDeniedError)):
            self.assertIsInstance(self.send(refusal(code)), kind)
            self.assertIsInstance(self.send(None, refusal(code)),
                                  barnabas.OutcomeUnknownError)

    def test_records_fail_at_once_if_the_producer_gets_no_id(self):
        self.broker.InitProducer = lambda _, context: abort(
            context, ErrorCode.PERMISSION_DENIED,
            hint=CREATE + ' --operation write --topic NAME')
        self.assertEqual(CREATE + ' --producer --topic t', self.send().hint)

    def test_the_hint_for_a_deny_is_kept(self):
        hint = ('barnabas security acl delete --deny User:a --operation all '
                '--topic t')
        self.assertEqual(hint, self.send(
            refusal(ErrorCode.TOPIC_PERMISSION_DENIED, hint=hint)).hint)

    def test_a_stream_is_renewed_while_the_event_loop_is_busy(self):
        renewed, threads = threading.Event(), set()

        def stream(requests):
            yield from (READY, ASSIGNED, records(2, 0))
            next(each for each in requests if each.renew.token)
            renewed.set()

        def source():
            threads.add(threading.current_thread())
            return token(1)

        async def consume():
            async with barnabas.AsyncConsumer(
                    self.broker.address, 't', group='g',
                    credentials=source) as consumer:
                async for _ in consumer.records(limit=1):
                    self.assertTrue(renewed.wait(PATIENCE_S))
        self.broker.streams = [stream]
        asyncio.run(consume())
        self.assertNotIn(threading.current_thread(), threads)

    def test_a_failing_source_keeps_the_token_and_logs_no_secret(self):
        login = Login(unittest.mock.Mock(
            side_effect=['first', OSError('hunter2')]))
        login.refresh()
        with (self.assertLogs('barnabas') as logs, unittest.mock.patch(
                'time.monotonic', return_value=time.monotonic() + 61)):
            login.refresh()
        self.assertEqual('first', login.token)
        self.assertNotIn('hunter2', str(logs.output))

    def test_mistakes_are_named_without_the_secret(self):
        self.assertNotIn('hunter2', repr(Password('a', 'hunter2')))
        for kind, make in (
                (TypeError, lambda: 'hunter2'),
                (TypeError, lambda: Password('a', b'hunter2')),
                (ValueError, lambda: Password('User:a', 'hunter2')),
                (ValueError, lambda: TokenFile('eyJhbGci.hunter2.c2ln')),
                (barnabas.AuthenticationError, lambda: TokenFile('missing')),
                (barnabas.AuthenticationError, lambda: lambda: 'a\nhunter2')):
            with self.assertRaises(kind) as raised:
                self.send(credentials=make())
            self.assertNotIn('hunter2', repr(raised.exception))

    def test_no_secret_leaves_loopback_in_plaintext(self):
        self.enterContext(unittest.mock.patch(
            'barnabas._cluster._is_loopback', return_value=False))
        with self.assertRaisesRegex(barnabas.TlsError, 'allow_plaintext'):
            self.send(credentials=Password('a', 'b'))
        self.assertEqual([], self.broker.headers)
        with (barnabas.Admin(self.broker.address) as admin,
              self.assertRaises(barnabas.TlsError)):
            admin.create_user('a', 'b')
        self.assertIsNone(self.send(credentials=Password('a', 'b'),
                                    allow_plaintext=True))

    def test_a_leader_that_must_not_get_the_secret_is_reached_by_relay(self):
        self.broker.address = f'localhost:{self.broker.port}'
        self.enterContext(unittest.mock.patch(
            'barnabas._cluster._is_loopback', self.broker.address.__eq__))
        self.assertIsNone(self.send(credentials=Password('a', 'b')))


if __name__ == '__main__':
    unittest.main()
