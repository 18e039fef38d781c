"""Tests retries, wrong responses, TLS and sources of keys with mocks.

Every address, also that of each source of keys, is a mock on loopback.
"""

import base64
import http.server
import json
import pathlib
import ssl
import tempfile
import threading
import types
import unittest
import urllib.parse

from harness.commands import run
from storage.object.stores import StoreError, bucket

STORED = (200, '', {'ETag': '"1"'})
FOUND = (206, 'abc', {'Content-Range': 'bytes 0-2/3'})
# Without a response, the mock closes the connection or leaves it open.
CLOSE, STALL = 'close', 'stall'
ATTEMPTS = 5


def error(status, code, more=''):
    return status, f'<Error><Code>{code}</Code>{more}</Error>', {}


def text(body):
    return 200, body, {}


def page(*keys, token=''):
    objects = ''.join(f'<Contents><Key>{key}</Key><Size>1</Size></Contents>'
                      for key in keys)
    return text(f'<ListBucketResult xmlns="x">{objects}<EncodingType>url'
                f'</EncodingType><IsTruncated>{json.dumps(bool(token))}'
                f'</IsTruncated><NextContinuationToken>{token}'
                '</NextContinuationToken></ListBucketResult>')


def temporary_key(name, token='Token'):
    return {'AccessKeyId': name, 'SecretAccessKey': 'hidden',
            token: f'{name}/token+', 'Expiration': '2200-01-01T00:00:00Z'}


class Exchange(http.server.BaseHTTPRequestHandler):

    def answer(self):
        mock = self.server
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        mock.requests.append(types.SimpleNamespace(
            line=f'{self.command} {self.path}', headers=self.headers,
            body=body.decode()))
        response = mock.responses[:len(mock.requests)][-1]
        if callable(response):
            response = response(self.headers)
        if response == STALL:
            self.rfile.read()
        elif response != CLOSE:
            status, content, headers = response
            self.send_response_only(status)
            for header in ({'Content-Length': len(content)} | headers).items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(content.encode())

    do_GET = do_PUT = do_POST = do_DELETE = do_CONNECT = answer


class MockTest(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory()))

    def mock(self, *responses, tls=None):
        """Returns a server that repeats its last response."""
        mock = self.enterContext(
            http.server.ThreadingHTTPServer(('127.0.0.1', 0), Exchange))
        if tls:
            mock.socket = tls.wrap_socket(mock.socket, server_side=True)
        mock.requests, mock.responses = [], responses
        mock.url = f'http{"s" if tls else ""}://127.0.0.1:{mock.server_port}'
        threading.Thread(target=mock.serve_forever, args=[0.05]).start()
        self.addCleanup(mock.shutdown)
        return mock

    def store(self, *responses, **options):
        self.s3 = self.mock(*responses)
        return self.enterContext(bucket(self.s3.url, **options))

    def assert_fails(self, cause, requests, call, *arguments):
        with self.assertRaisesRegex(StoreError, cause) as caught:
            call(*arguments)
        self.assertNotIn('hidden', str(caught.exception))
        self.assertEqual(requests, len(self.s3.requests), cause)


class RequestTest(MockTest):

    def test_a_read_is_repeated_after_temporary_errors(self):
        cut = (206, 'ab', FOUND[2] | {'Content-Length': 3})
        store = self.store(error(503, 'SlowDown'), CLOSE, cut, FOUND)
        self.assertEqual(b'abc', store.get('a'))

    def test_a_write_is_repeated_only_after_the_store_has_refused_it(self):
        self.store(error(400, 'RequestTimeout'), error(500, 'InternalError'),
                   STORED).put('a', b'123456789')
        self.assertEqual([('123456789', '4waSgw==')] * 3, [
            (each.body, each.headers['x-amz-checksum-crc32c'])
            for each in self.s3.requests])
        for first in CLOSE, (504, '<html/>', {}):
            self.assert_fails('cannot write s3://history/a', 1,
                              self.store(first, STORED).put, 'a', b'x')

    def test_the_codes_of_other_servers_are_understood(self):
        self.store(error(400, 'XAmzContentChecksumMismatch'),
                   error(403, 'InvalidTokenId'), error(401, 'Unauthorized'),
                   STORED).put('a', b'x')
        self.assertEqual(4, len(self.s3.requests))

    def test_a_silent_server_ends_the_call(self):
        with self.assertRaisesRegex(StoreError, '(?i)too slow|timed? ?out'):
            self.store(STALL, patience_s=1).put('a', b'x')

    def test_only_no_such_key_means_that_an_object_is_absent(self):
        self.assertIsNone(self.store(error(404, 'NoSuchKey')).get('a'))
        for response, cause in [
                (error(404, 'NoSuchBucket'), 'create the bucket'),
                ((404, '<html>Not found', {}), 'status 404.*remote.endpoint'),
                (error(403, 'AccessDenied', '<Token-0>hidden</Token-0>'),
                 's3:ListBucket'),
                (error(403, 'RequestTimeTooSkewed'), 'correct the clock'),
                (error(403, 'InvalidObjectState'), 'lifecycle rule'),
                (error(400, 'AuthorizationHeaderMalformed',
                       '<Region>eu-west-1</Region>'), 'region to eu-west-1')]:
            self.assert_fails(cause, 1, self.store(response).get, 'a')

    def test_no_request_goes_to_a_redirect_or_a_proxy(self):
        other = self.mock(FOUND)
        moved = (*error(301, 'PermanentRedirect')[:2],
                 {'Location': other.url, 'X-Amz-Bucket-Region': 'ap-east-1'})
        self.assert_fails('region to ap-east-1', 1,
                          self.store(moved, http_proxy=other.url).get, 'a')
        self.assertEqual([], other.requests)

    def test_a_proxy_gets_its_login_and_the_virtual_host(self):
        proxy = self.mock(FOUND)
        with bucket('http://store.invalid', addressing='virtual', no_proxy='*',
                    proxy=proxy.url.replace('//', '//a:b@c%25@')) as store:
            self.assertEqual(b'abc', store.get('a'))
        request, = proxy.requests
        self.assertEqual('GET http://history.store.invalid/a', request.line)
        self.assertEqual(b'a:b@c%', base64.b64decode(
            request.headers['Proxy-Authorization'].split()[1]))

    def test_a_refusal_of_the_proxy_names_its_setting(self):
        for scheme, line in ('http', 'PUT'), ('https', 'CONNECT store.invalid'):
            self.s3 = self.mock((401, '', {}))
            proxy = self.s3.url.replace('//', '//a:hidden@')
            with bucket(f'{scheme}://store.invalid', proxy=proxy) as store:
                self.assert_fails('401.*remote.proxy', 1, store.put, 'a', b'x')
            self.assertIn(line, self.s3.requests[0].line)

    def test_only_uploads_ask_for_encryption(self):
        store = self.store(STORED, FOUND, sse='aws:kms', sse_kms_key_id='k/1')
        store.put('a', b'x')
        store.get('a')
        name = 'x-amz-server-side-encryption'
        self.assertEqual([('aws:kms', 'k/1', True), (None, None, False)], [
            (each.headers[name], each.headers[f'{name}-aws-kms-key-id'],
             name in each.headers['Authorization'])
            for each in self.s3.requests])

    def test_wrong_settings_are_named(self):
        for options, cause in [
                ({'proxy': 'http://a:hidden@proxy.invalid'}, 'HOST:PORT'),
                ({'proxy': 'proxy.invalid:3128'}, 'http://HOST'),
                ({'addressing': 'host'}, 'auto, path or virtual'),
                ({'addressing': 'virtual'}, 'IP address'),
                ({'sse': 'true'}, 'AES256 or aws:kms'),
                ({'sse_kms_key_id': 'k'}, 'set remote.sse'),
                ({'sse': 'aws:kms', 'sse_kms_key_id': 'k\n'}, 'one word')]:
            self.assert_fails(cause, 0, self.store(FOUND, **options).get, 'a')

    def test_another_range_is_refused(self):
        for response, cause in [
                (FOUND, 'requested range'),
                ((200, 'abc', STORED[2]), 'requested range'),
                ((206, 'b', {'Content-Range': 'bytes 1-1/3'}), 'range'),
                (text('x' * 70_000), 'larger than')]:
            self.assert_fails(cause, ATTEMPTS, self.store(response).get, 'a', 1)

    def test_a_web_server_is_not_taken_for_a_store(self):
        store = self.store(text('<html/>'))
        self.assertRaisesRegex(StoreError, 'endpoint', store.put, 'a', b'x')
        for words in 'get a 0 9 bytes', 'list', 'delete a':
            self.assertRaisesRegex(StoreError, 'endpoint', store.call, words)

    def test_a_listing_continues_after_an_empty_and_a_cut_page(self):
        last = page('p/t/c')
        store = self.store(page('p%2Ft%2Fa%3D1', 'p/t/', 'p/t/%01', token='1'),
                           page(token='a/+=&amp;'), text(last[1][:-9]), last,
                           url='s3://history/p')
        self.assertEqual(['t/a=1:1', 't/c:1'], store.list('t'))
        self.assertEqual(
            'GET /history?continuation-token=a%2F%2B%3D%26&encoding-type=url&'
            'list-type=2&max-keys=1000&prefix=p%2Ft%2F',
            self.s3.requests[-1].line)

    def test_a_listing_marks_archived_objects(self):
        body = page('a', 'b', 'c')[1]
        for key, kind in ('a', 'DEEP_ARCHIVE'), ('b', 'GLACIER_IR'):
            body = body.replace(f'>{key}</Key>', f'>{key}</Key><StorageClass>'
                                f'{kind}</StorageClass>')
        self.assertEqual(['a:1:archived', 'b:1', 'c:1'],
                         self.store(text(body)).list())

    def test_a_wrong_listing_is_an_error(self):
        for response, cause in [
                (page('other/a'), 'outside of the requested prefix'),
                (page('t/a', token='same'), 'repeats a page'),
                (text(page()[1].replace('false', 'true')), 'lacks the token'),
                (text('<!DOCTYPE a [<!ENTITY e "t/a">]>' + page('&e;')[1]),
                 'not a complete')]:
            self.assertRaisesRegex(StoreError, cause,
                                   self.store(response).list, 't')

    def test_tls_needs_the_right_ca_and_host_name(self):
        key, certificate = self.folder / 'key', self.folder / 'certificate'
        run('openssl req -x509 -newkey ed25519 -nodes -subj /CN=store -addext '
            f'subjectAltName=IP:127.0.0.1 -keyout {key} -out {certificate}')
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.s3 = self.mock(STORED, tls=tls)
        renamed = self.s3.url.replace('127.0.0.1', 'localhost')
        for url, ca_file in (self.s3.url, ''), (renamed, certificate):
            with bucket(url, ca_file=ca_file) as store:
                self.assert_fails('remote.ca_file', 0, store.put, 'a', b'x')
        with bucket(self.s3.url, ca_file=certificate) as store:
            store.put('a', b'x')


class KeyTest(MockTest):
    """The environment always has a key, which no other source may use."""

    def setUp(self):
        super().setUp()
        self.file = self.folder / 'secret'
        self.file.write_text('hidden+token\n')

    def store_with(self, source, *responses, **options):
        """The store accepts only the key "new"."""
        def accept(headers):
            is_new = 'Credential=new/' in headers['Authorization']
            return FOUND if is_new else error(400, 'ExpiredToken')
        self.issuer = self.mock(*responses)
        return self.store(
            accept, credentials=source, AWS_ROLE_ARN='arn:role/broker',
            AWS_ENDPOINT_URL_STS=self.issuer.url,
            AWS_EC2_METADATA_SERVICE_ENDPOINT=self.issuer.url,
            AWS_CONTAINER_CREDENTIALS_FULL_URI=self.issuer.url + '/v1/key?id=1',
            AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=self.file,
            AWS_WEB_IDENTITY_TOKEN_FILE=self.file, **options)

    def assert_uses_new_key(self, store):
        for _ in range(2):
            self.assertEqual(b'abc', store.get('a'))
        self.assertEqual('new/token+',
                         self.s3.requests[-1].headers['x-amz-security-token'])

    def test_a_changed_file_is_read_again(self):
        store = self.store_with(f'file:{self.file}')
        self.assert_fails('lacks aws_access_key_id', 0, store.get, 'a')
        content = ('aws_access_key_id={0}\naws_secret_access_key=hidden\n'
                   'aws_session_token={0}/token+\n')
        self.file.write_text(content.format('old'))
        self.assertRaisesRegex(StoreError, 'ExpiredToken', store.get, 'a')
        self.file.write_text(content.format('new'))
        self.assert_uses_new_key(store)
        self.assertEqual([], self.issuer.requests)

    def test_a_web_identity_is_exchanged(self):
        fields = ''.join(f'<{name}>{value}</{name}>' for name, value in
                         temporary_key('new', 'SessionToken').items())
        self.assert_uses_new_key(self.store_with('web_identity', text(
            '<AssumeRoleWithWebIdentityResponse>'
            f'<AssumeRoleWithWebIdentityResult><Credentials>{fields}'
            '</Credentials></AssumeRoleWithWebIdentityResult>'
            '</AssumeRoleWithWebIdentityResponse>')))
        request, = self.issuer.requests
        self.assertEqual(
            {'Action': 'AssumeRoleWithWebIdentity', 'Version': '2011-06-15',
             'RoleArn': 'arn:role/broker', 'RoleSessionName': 'barnabas',
             'WebIdentityToken': 'hidden+token'},
            dict(urllib.parse.parse_qsl(request.body)))

    def test_a_container_replaces_an_expired_key_within_the_call(self):
        self.assert_uses_new_key(self.store_with('container', *(
            text(json.dumps(temporary_key(name))) for name in ('old', 'new'))))
        self.assertEqual([('GET /v1/key?id=1', 'hidden+token')] * 2, [
            (each.line, each.headers['Authorization'])
            for each in self.issuer.requests])

    def test_an_instance_uses_a_session(self):
        self.assert_uses_new_key(self.store_with(
            'instance', text('session'), text('broker\n'),
            text(json.dumps(temporary_key('new')))))
        roles = 'GET /latest/meta-data/iam/security-credentials/'
        self.assertEqual(
            [('PUT /latest/api/token', None), (roles, 'session'),
             (roles + 'broker', 'session')],
            [(each.line, each.headers['x-aws-ec2-metadata-token'])
             for each in self.issuer.requests])

    def test_only_a_web_identity_is_exchanged_through_the_proxy(self):
        key = text(json.dumps(temporary_key('new')))
        for source, responses in [('container', [key]), ('web_identity', []),
                                  ('instance', [text('a'), text('b'), key])]:
            proxy = self.mock(error(403, 'AccessDenied'))
            store = self.store_with(source, *responses, proxy=proxy.url)
            self.assertRaisesRegex(StoreError, 'AccessDenied', store.get, 'a')
            self.assertEqual(len(responses), len(self.issuer.requests), source)
            self.assertIn((self.s3 if responses else self.issuer).url,
                          proxy.requests[0].line)

    def test_a_failing_source_is_named_and_not_replaced(self):
        for source, response, cause in [
                ('web_identity', error(403, 'AccessDenied'), 'role trusts'),
                ('instance', CLOSE, 'hop limit'),
                ('container', text('{"Token": "hidden'), 'not a JSON'),
                ('container', text(json.dumps(temporary_key('a\r\nb'))),
                 'line break'),
                ('file:absent', None, 'No such file')]:
            self.assert_fails(f'no key from {source}: .*{cause}', 0,
                              self.store_with(source, response).get, 'a')
        self.assert_fails('does not name a source', 0,
                          self.store_with('id:hidden').get, 'a')


if __name__ == '__main__':
    unittest.main()
