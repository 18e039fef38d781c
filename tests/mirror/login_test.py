"""Tests TLS, SASL and the files with credentials against a real source."""

import base64
import functools
import http.server
import json
import os
import re
import threading
import time
import unittest
import urllib.parse

import sources
from harness import rotation
from harness.commands import run
from harness.token_issuer import TokenIssuer
from kafka import installed

PASSWORD = sources.password_of(sources.ADMIN)
MODULES = 'org.apache.kafka.common.security'
OAUTH_MODULE = f'{MODULES}.oauthbearer.OAuthBearerLoginModule required'
# The two classes use Kafka in turns.
WITH_KAFKA = rotation.share(['certificate', 'sasl'])
SASL_KIND = sources.kind_if('sasl' in WITH_KAFKA)
CERTIFICATE_KIND = sources.kind_if('certificate' in WITH_KAFKA)


@functools.cache
def target():
    return unittest.enterModuleContext(sources.start(sources.BARNABAS))


def unsigned_token(subject, life_s):
    """Kafka accepts these unless it has a validator."""
    parts = {'alg': 'none'}, {'sub': subject, 'exp': time.time() + life_s}
    return ''.join(
        base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip('=')
        + '.' for part in parts)


class TokenEndpoint(http.server.BaseHTTPRequestHandler):

    def do_POST(self):
        form = self.rfile.read(int(self.headers['Content-Length'])).decode()
        self.server.forms.append(dict(urllib.parse.parse_qsl(form)))
        known = self.headers['Authorization'] == 'Basic ' + base64.b64encode(
            b'mirror:secret-client').decode()
        self.send_response(200 if known else 401)
        self.end_headers()
        self.wfile.write(json.dumps(
            {'access_token': self.server.token, 'expires_in': 600} if known
            else {'error': 'invalid_client'}).encode())


class LoginCase(unittest.TestCase):
    """All passwords begin with `secret-`, and all tokens with `eyJ`."""

    @classmethod
    def start(cls, kind, **options):
        cls.source = cls.enterClassContext(
            sources.start(kind, tls=True, **options))
        cls.ca = cls.source.ca_folder / 'ca.crt'
        cls.java = {'security.protocol': cls.source.protocol,
                    'ssl.truststore.type': 'PEM',
                    'ssl.truststore.location': cls.ca}

    def check(self, settings, address):
        path = self.source.folder / 'client.properties'
        settings = {'bootstrap.servers': self.source.address} | settings
        path.write_text(''.join(
            f'{key}={value}\n' for key, value in settings.items()))
        done = target().barnabas(
            f'mirror check -vv --source-config {path} ' +
            (f'--source {address}' if address else ''), check=False)
        self.assertNotRegex(done.stdout + done.stderr, 'secret-|eyJ|BEGIN')
        return done

    def assert_accepted(self, settings, address=None):
        done = self.check(settings, address)
        self.assertEqual(0, done.returncode, done.stderr)

    def assert_refused(self, cause, settings, address=None):
        done = self.check(settings, address)
        self.assertRegex(done.stderr, cause)
        self.assertIn(done.returncode, (1, 3, 6))


class SaslTest(LoginCase):

    @classmethod
    def setUpClass(cls):
        is_kafka = SASL_KIND != sources.BARNABAS
        cls.sign = staticmethod(unsigned_token if is_kafka else
                                TokenIssuer(os.environ['HOME']).sign)
        cls.start(SASL_KIND, sasl=True, properties={
            'sasl.enabled.mechanisms':
                ','.join([*sources.MECHANISMS, 'OAUTHBEARER']),
            'listener.name.client.oauthbearer.sasl.jaas.config':
                f'{OAUTH_MODULE} unsecuredLoginStringClaim_sub="broker";',
        } if is_kafka else {})

    def with_token_from(self, url, options=''):
        return self.java | {'sasl.mechanism': 'OAUTHBEARER',
                            'sasl.oauthbearer.token.endpoint.url': url,
                            'sasl.jaas.config': f'{OAUTH_MODULE} {options};'}

    def test_each_mechanism_needs_the_right_password(self):
        for mechanism in sources.MECHANISMS:
            with self.subTest(mechanism):
                settings = self.source.settings(mechanism=mechanism)
                self.assert_accepted(settings)
                self.assert_refused('SASL_AUTHENTICATION_FAILED',
                                    settings | {'sasl.password': 'secret-bad'})

    def test_a_file_of_java_has_the_password(self):
        self.assert_accepted(self.java | {
            'sasl.mechanism': 'SCRAM-SHA-512',
            'sasl.jaas.config':
                f'{MODULES}.scram.ScramLoginModule required \\\r\n'
                f'  username="admin" \\\r\n  password="{PASSWORD}";'})

    def test_a_token_comes_from_a_file(self):
        path = self.source.folder / 'token'
        settings = self.with_token_from(path.as_uri())
        self.assert_refused('token cannot be read', settings)
        path.write_text(self.sign('mirror', -3600))
        self.assert_refused('SASL_AUTHENTICATION_FAILED', settings)
        path.write_text(self.sign('mirror', 3600) + '\n')
        self.assert_accepted(settings)

    def test_a_token_comes_from_client_credentials(self):
        server = self.enterContext(
            http.server.HTTPServer(('127.0.0.1', 0), TokenEndpoint))
        server.token, server.forms = self.sign('mirror', 3600), []
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        url = f'http://127.0.0.1:{server.server_port}/token'
        self.assert_accepted(self.with_token_from(
            url, 'clientId=mirror clientSecret="secret-client" scope="a b&c"'))
        self.assertEqual(
            [{'grant_type': 'client_credentials', 'scope': 'a b&c'}],
            server.forms)
        self.assert_refused('401 invalid_client', self.with_token_from(
            url, 'clientId=mirror clientSecret="secret-bad"'))

    def test_a_wrong_protocol_is_named(self):
        without_login = self.java | {'security.protocol': 'SSL'}
        self.assert_refused('the port expects TLS', {})
        self.assert_refused('requires a SASL login with .*PLAIN', without_login)
        self.assert_refused('does not seem to use TLS', without_login,
                            target().address)
        self.assert_refused('the port serves gRPC', {},
                            re.search(r'BARNABAS_BOOTSTRAP=(\S+)',
                                      target().program())[1])


class CertificateTest(LoginCase):

    @classmethod
    def setUpClass(cls):
        cls.start(CERTIFICATE_KIND)
        cls.files = cls.source.certificate(sources.ADMIN)
        export = ('openssl pkcs12 -export -in tls.crt -inkey tls.key -name own '
                  '-passout pass:secret-store')
        keytool = (f'PATH="{installed.search_path("java")}" keytool -J-Xmx64m '
                   '-J-XX:TieredStopAtLevel=1 -noprompt')
        trust = f'{keytool} -importcert -file ca.crt -storepass secret-trust'
        run(f"""set -e; cd {cls.files}
            {export} -out key.PKCS12
            {export} -out legacy.p12 -legacy
            openssl pkcs8 -topk8 -in tls.key -passout pass:secret-key -out key
            cat key tls.crt > key.PEM
            cp ca.crt trust.PEM
            {trust} -keystore trust.PKCS12 -storetype PKCS12
            {trust} -keystore trust.JKS -storetype JKS
            {keytool} -importkeystore -srckeystore key.PKCS12 -srcalias own \\
                -srcstorepass secret-store -destkeystore key.JKS \\
                -deststoretype JKS -deststorepass secret-store \\
                -destkeypass secret-key
            barnabas security certs init other-ca
            barnabas security certs issue user admin other --ca other-ca""")

    def stores(self, kind):
        return self.java | {
            'ssl.truststore.type': kind, 'ssl.keystore.type': kind,
            'ssl.truststore.location': self.files / f'trust.{kind}',
            'ssl.keystore.location': self.files / f'key.{kind}',
            'ssl.truststore.password': 'secret-trust',
            'ssl.keystore.password': 'secret-store',
            'ssl.key.password': 'secret-key'}

    def test_each_kind_of_store_needs_its_passwords(self):
        for kind, names in {'PEM': ['key'],
                            'PKCS12': ['keystore', 'truststore'],
                            'JKS': ['key', 'keystore', 'truststore']}.items():
            with self.subTest(kind):
                self.assert_accepted(self.stores(kind))
                for name in names:
                    self.assert_refused('another password', self.stores(kind) |
                                        {f'ssl.{name}.password': 'secret-bad'})

    def test_a_store_may_have_the_encryption_of_java_8(self):
        self.assert_accepted(self.stores('PKCS12') | {
            'ssl.keystore.location': self.files / 'legacy.p12'})

    def test_a_truncated_store_is_named(self):
        path = self.files / 'truncated'
        for kind in ('JKS', 'PKCS12'):
            path.write_bytes((self.files / f'key.{kind}').read_bytes()[:300])
            self.assert_refused('truncated is .*damaged', self.stores(kind) |
                                {'ssl.keystore.location': path})

    def test_pem_text_may_stand_in_the_file(self):
        def text(name):
            return ' \\\n  '.join(
                (self.files / name).read_text().splitlines())
        self.assert_accepted({
            'security.protocol': 'SSL', 'ssl.key.password': 'secret-key',
            'ssl.truststore.certificates': text('other/ca.crt') + text(self.ca),
            'ssl.keystore.certificate.chain': text('tls.crt'),
            'ssl.keystore.key': text('key')})

    def test_the_server_needs_a_trusted_certificate(self):
        self.assert_refused(
            "server's certificate is refused", self.source.settings() |
            {'ssl.ca.location': self.files / 'other/ca.crt'})

    def test_the_server_needs_the_name_by_which_it_is_called(self):
        # The resolver takes this name for 127.0.0.1.
        address = self.source.address.replace('127.0.0.1', '127.1')
        settings = self.source.settings()
        self.assert_refused('hostname mismatch', settings, address)
        self.assert_accepted(
            settings | {'ssl.endpoint.identification.algorithm': 'none'},
            address)

    def test_the_client_needs_a_trusted_certificate_and_its_key(self):
        self.assert_refused('client certificate', self.java)
        settings = self.source.settings() | {
            'ssl.key.location': self.files / 'other/tls.key'}
        self.assert_refused('its own key', settings)
        self.assert_refused('client certificate', settings | {
            'ssl.certificate.location': self.files / 'other/tls.crt'})

    def test_the_cipher_suites_of_the_file_apply(self):
        def with_suite(key):
            return self.source.settings() | {
                'ssl.cipher.suites': f'TLS_ECDHE_{key}_WITH_AES_128_GCM_SHA256'}
        self.assert_accepted(with_suite('ECDSA'))
        self.assert_refused('cipher suites', with_suite('RSA'))

    # Each port of Barnabas offers SASL. CI counts a skipped case as a failure.
    if CERTIFICATE_KIND != sources.BARNABAS:
        def test_a_port_without_sasl_is_named(self):
            self.assert_refused('does not use SASL', self.source.settings() | {
                'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'PLAIN',
                'sasl.username': 'admin', 'sasl.password': PASSWORD})


if __name__ == '__main__':
    sources.main()
