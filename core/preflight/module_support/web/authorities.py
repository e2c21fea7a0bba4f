"""The certificate authorities that requests from the controller trust."""

from __future__ import annotations

import os
import ssl
from contextlib import suppress

import certifi

_VARIABLES = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")


def tls_context() -> ssl.SSLContext:
    """Trust the system's authorities, Mozilla's, and those that the variables name.

    A variable may be meant for another program, so it only adds to the list, and a file that
    cannot be read fails no request.
    """
    context = ssl.create_default_context()
    paths = [certifi.where(), *filter(None, map(os.environ.get, _VARIABLES))]
    if "SSL_CERT_FILE" in os.environ:  # OpenSSL has read that file instead of the system's
        paths.append(ssl.get_default_verify_paths().openssl_cafile)
    for path in paths:
        with suppress(OSError):
            _trust(context, path)
    return context


def certificate_advice() -> str:
    """Return what to do about a certificate that was not accepted."""
    for name in filter(os.environ.get, _VARIABLES):
        try:
            _trust(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), os.environ[name])
        except OSError:
            return f"the controller's {name} does not name a readable PEM file"
    return "for a private authority, set SSL_CERT_FILE on the controller"


def _trust(context: ssl.SSLContext, path: str) -> None:
    if os.path.isdir(path):
        context.load_verify_locations(capath=path)
    else:
        context.load_verify_locations(cafile=path)
