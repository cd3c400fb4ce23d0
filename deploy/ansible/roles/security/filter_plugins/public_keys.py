"""Returns the public keys of the certificates in a PEM text. A renewed CA has another certificate, but the same key."""
import base64
import re

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


def public_keys(text):
    bodies = re.findall("-----BEGIN CERTIFICATE-----([^-]+)-----END", text)
    keys = [x509.load_der_x509_certificate(base64.b64decode(body)).public_key() for body in bodies]
    return [key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo).hex() for key in keys]


class FilterModule:
    def filters(self):
        return {"public_keys": public_keys}
