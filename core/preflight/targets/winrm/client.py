"""The adapter around pywinrm. No other module uses more of it than its exception classes.

pywinrm's own session writes to ``os.environ`` while it looks for a proxy, which breaks other
threads, and its Kerberos support takes no password. So we build the session ourselves, through
these undocumented members of its ``Transport``: ``session``, ``default_headers``,
``setup_encryption``, ``close_session`` and ``read_timeout_sec``.
"""

from __future__ import annotations

import ssl
from collections.abc import Iterator
from typing import Any, Literal, cast

import requests
from requests.adapters import HTTPAdapter
from requests.auth import AuthBase, HTTPBasicAuth
from requests_ntlm import HttpNtlmAuth
from urllib3 import HTTPResponse
from urllib3.util.ssl_ import create_urllib3_context
from winrm.protocol import Protocol

from preflight.targets.winrm.config import WinrmConfig
from preflight.targets.winrm.errors import ResponseTooLargeError

CONNECT_S = 10.0
READ_MARGIN_S = 10
"""Added to the operation timeout, so that the server's timeout fault arrives before we give up."""

MAX_RESPONSE_BYTES = 8 * 1024 * 1024

_CERTIFICATE_AUTH = "http://schemas.dmtf.org/wbem/wsman/1/wsman/secprofile/https/mutual"
_ENCRYPTING_METHODS = ("ntlm", "kerberos", "credssp")
_AuthMethod = Literal["basic", "certificate", "ntlm", "kerberos", "credssp"]


class Client:
    """One blocking HTTP connection. It must not be shared between threads."""

    def __init__(self, config: WinrmConfig) -> None:
        self._config = config
        self._protocol = Protocol(
            endpoint=config.endpoint,
            transport=cast("_AuthMethod", config.auth),
            username=config.username or None,
            password=config.password,
            cert_pem=config.certificate or None,
            cert_key_pem=config.key or None,
            server_cert_validation="validate" if config.verify_tls else "ignore",
        )
        # pywinrm passes this to requests, which also accepts a (connect, read) pair.
        timeouts = (min(CONNECT_S, config.timeout), config.operation_timeout + READ_MARGIN_S)
        self._protocol.transport.read_timeout_sec = cast("int", timeouts)

    def log_in(self) -> bool:
        """Set up authentication. Return false if the login is left to the first request."""
        config, transport = self._config, self._protocol.transport
        session = requests.Session()
        session.trust_env = False  # ignore proxies and CA bundles named by the environment
        session.verify = config.verify_tls
        if config.verify_tls and config.ca_file:
            session.verify = config.ca_file
        session.mount("http://", _SizeLimitAdapter())
        session.mount("https://", _TlsAdapter() if config.verify_tls else _SizeLimitAdapter())
        session.headers.update(transport.default_headers)
        if config.auth == "certificate":
            session.cert = (config.certificate, config.key)
            session.headers["Authorization"] = _CERTIFICATE_AUTH
        else:
            session.auth = _auth_handler(config)
        transport.session = session
        if config.auth in _ENCRYPTING_METHODS and not config.https:
            transport.setup_encryption(session)
            return True
        return False

    def send(self, message: str) -> bytes:
        """Send a SOAP request and return the response body."""
        return self._protocol.send_message(message)

    def close(self) -> None:
        self._protocol.transport.close_session()


class _SizeLimitedResponse(requests.Response):
    """A response with a limit on its decompressed size, for which requests has no option."""

    def iter_content(self, *args: Any, **options: Any) -> Iterator[bytes]:  # noqa: ANN401
        """Yield the body in chunks. Raises :class:`ResponseTooLargeError`."""
        size = 0
        for chunk in cast("Iterator[bytes]", super().iter_content(*args, **options)):
            size += len(chunk)
            if size > MAX_RESPONSE_BYTES:
                self.close()
                raise ResponseTooLargeError(
                    f"the response is larger than {MAX_RESPONSE_BYTES >> 20} MiB"
                )
            yield chunk


class _SizeLimitAdapter(HTTPAdapter):
    """Limits every response. A session hook would miss those of an NTLM or CredSSP handshake."""

    def build_response(
        self, req: requests.PreparedRequest, resp: HTTPResponse
    ) -> requests.Response:
        """Return the usual response as a :class:`_SizeLimitedResponse`."""
        response = _SizeLimitedResponse()
        vars(response).update(vars(super().build_response(req, resp)))
        return response


class _TlsAdapter(_SizeLimitAdapter):
    """Verifies certificates without the strict RFC 5280 checks that Python 3.13 turned on.

    Certificates of small private authorities often fail them, and older Pythons accept those.
    """

    def init_poolmanager(
        self, connections: int, maxsize: int, block: bool = False, **options: object
    ) -> None:
        """Create the connection pool with our TLS context."""
        context = create_urllib3_context()
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        super().init_poolmanager(connections, maxsize, block, ssl_context=context, **options)


def _auth_handler(config: WinrmConfig) -> AuthBase:
    """Return the handler for ``config.auth``. Optional packages are imported only if needed."""
    match config.auth:
        case "basic":  # requests would encode strings as Latin-1
            return HTTPBasicAuth(config.username.encode(), config.password.encode())
        case "kerberos":
            from preflight.targets.winrm.kerberos import KerberosAuth

            return KerberosAuth(config)
        case "credssp":
            from requests_credssp import HttpCredSSPAuth

            return HttpCredSSPAuth(config.username, config.password, minimum_version=2)
        case _:
            return HttpNtlmAuth(config.username, config.password)
