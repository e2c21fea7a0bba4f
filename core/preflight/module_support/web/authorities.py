"""The certificate authorities that requests from the controller trust."""

from __future__ import annotations

import os
import ssl
from contextlib import suppress

import certifi

_VARIABLES = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
# The faults that no authority can cure, by OpenSSL's X509_V_ERR_ codes.
_OWN_FAULTS = {
    **dict.fromkeys((9, 10), "check its dates, and the controller's clock"),
    **dict.fromkeys((62, 64), "use a host name that it was issued for"),
}


def tls_context() -> ssl.SSLContext:
    """Trust the system's authorities, Mozilla's, and those that the variables name.

    A variable may be meant for another program, so it only adds to the list, and a file that
    cannot be read fails no request.
    """
    context = ssl.create_default_context()
    # Like curl, accept an issuing authority without its root, and a root that lacks the optional
    # extensions. Python's defaults for both differ between its versions.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    paths = [certifi.where(), *filter(None, map(os.environ.get, _VARIABLES))]
    if "SSL_CERT_FILE" in os.environ:  # OpenSSL has read that file instead of the system's
        paths.append(ssl.get_default_verify_paths().openssl_cafile)
    for path in paths:
        with suppress(OSError):
            _trust(context, path)
    return context


def certificate_advice(error: ssl.SSLError) -> str:
    """Return what to do about a certificate that was not accepted."""
    if advice := _OWN_FAULTS.get(getattr(error, "verify_code", 0)):
        return advice
    for name in filter(os.environ.get, _VARIABLES):
        try:
            _trust(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), os.environ[name])
        except OSError:
            return f"the controller's {name} does not name a readable PEM file"
    if name := next(filter(os.environ.get, _VARIABLES), ""):
        return f"add the authority that issued it to the file in the controller's {name}"
    return "for a private authority, set SSL_CERT_FILE on the controller"


def _trust(context: ssl.SSLContext, path: str) -> None:
    if os.path.isdir(path):
        context.load_verify_locations(capath=path)
    else:
        context.load_verify_locations(cafile=path)
