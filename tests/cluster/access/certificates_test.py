"""A cluster runs on certificates from another authority, and reports when they expire."""

import datetime
import os
import shutil
import subprocess
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from secured import BIN, Cluster, SecuredTest, await_true

AUTHORITY_KEY = rsa.generate_private_key(65537, 2048)
LEAF_KEY = rsa.generate_private_key(65537, 2048)
AUTHORITY = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "Example authority")])
BOTH_USAGES = (ExtendedKeyUsageOID.CLIENT_AUTH, ExtendedKeyUsageOID.SERVER_AUTH)


def certificate(subject: x509.Name, key: rsa.RSAPrivateKey, seconds: int, *extensions: x509.ExtensionType) -> bytes:
    now = datetime.datetime.now(datetime.timezone.utc)
    builder = (x509.CertificateBuilder().subject_name(subject).issuer_name(AUTHORITY).public_key(key.public_key())
               .serial_number(x509.random_serial_number()).not_valid_before(now - datetime.timedelta(days=1))
               .not_valid_after(now + datetime.timedelta(seconds=seconds)))
    for extension in extensions:
        builder = builder.add_extension(extension, critical=True)
    return builder.sign(AUTHORITY_KEY, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


def write_secret(folder: str, *roles: str, seconds: int = 86400,
                 usages: tuple[x509.ObjectIdentifier, ...] = BOTH_USAGES) -> None:
    """Writes the files of a cert-manager secret: an RSA key in PKCS #1, and a certificate without a subject."""
    names = [x509.DNSName(f"{role}.ringleader.internal") for role in roles]
    extensions = x509.SubjectAlternativeName([*names, x509.DNSName("localhost")]), x509.ExtendedKeyUsage(usages)
    os.makedirs(folder, exist_ok=True)
    Path(folder, "tls.key").write_bytes(LEAF_KEY.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()))
    Path(folder, "ca.crt").write_bytes(certificate(AUTHORITY, AUTHORITY_KEY, 86400, x509.BasicConstraints(True, 0)))
    Path(folder, "tls.crt").write_bytes(certificate(x509.Name([]), LEAF_KEY, seconds, *extensions))


class CertificatesTest(SecuredTest):
    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        for role in ("coordinator", "node", "client"):
            folder = f"{cluster.secrets}/{role}"
            write_secret(folder, role, *([] if role == "client" else ["server"]))
            for name in ("identity.pem", "ca.pem"):
                os.remove(f"{folder}/{name}")
        shutil.copy(f"{cluster.secrets}/client/ca.crt", f"{cluster.secrets}/client/ca.pem")

    def test_roles_come_from_alternative_names(self) -> None:
        self.cluster.ringctl("table", "create", "pets", "--key", "id:S")
        self.cluster.ringctl("--route", "direct", "put", "pets", '{"id": "a"}')
        as_node = self.cluster.ringctl("status", check=False,
                                       environment={"RING_CERTIFICATES": f"{self.cluster.secrets}/node"})
        self.assertIn("a node certificate may not call", as_node.stderr)

    def test_each_new_certificate_names_the_key_of_its_authority(self) -> None:
        folder = Path(self.cluster.directory, "fresh")
        subprocess.run([f"{BIN}/ringctl", "security", "init", folder], check=True, capture_output=True)
        authority = x509.load_pem_x509_certificate((folder / "client/ca.pem").read_bytes())
        key_id = authority.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value.digest
        for path in ("client/ca.pem", "coordinator/identity.pem", "node/identity.pem"):
            extensions = x509.load_pem_x509_certificate((folder / path).read_bytes()).extensions
            self.assertEqual(extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value.key_identifier,
                             key_id, path)

    def test_an_unusable_certificate_stops_the_start_with_its_cause(self) -> None:
        folder = f"{self.cluster.directory}/unusable"
        for roles, usages, cause in ((["node", "coordinator", "server"], BOTH_USAGES, "no role, or several"),
                                     (["node"], BOTH_USAGES, "needs the DNS name server.ringleader.internal"),
                                     (["node", "server"], BOTH_USAGES[1:], "extended key usage")):
            write_secret(folder, *roles, usages=usages)
            result = subprocess.run([f"{BIN}/ring-node", "--data", f"{folder}/data", "--secrets", folder],
                                    capture_output=True, text=True, timeout=60)
            self.assertEqual((result.returncode, cause in result.stderr), (2, True), result.stderr)

    def test_an_expired_certificate_makes_its_process_unready_until_it_is_replaced(self) -> None:
        folder = f"{self.cluster.secrets}/node"
        lives = iter([3, 10, 30, 90])

        def is_loaded() -> bool:
            return "loaded the changed certificate" in self.cluster.log("node-0", 1000)

        while not is_loaded():  # a slow machine may find a short-lived certificate expired already
            write_secret(folder, "node", "server", seconds=next(lives))
            seen = self.cluster.log("node-0", 1000).count("keeping the previous")
            await_true(60, lambda: self.cluster.page("node-0", "/readyz") and (
                is_loaded() or self.cluster.log("node-0", 1000).count("keeping the previous") > seen), lambda: "")
        await_true(120, lambda: "has expired" in self.cluster.page("node-0", "/readyz")[1], lambda: "still ready")
        self.assertEqual(self.cluster.page("node-0", "/readyz")[0], 503)
        await_true(60, lambda: self.cluster.page("node-0", "/readyz") and "so new TLS connections fail"
                   in self.cluster.log("node-0", 1000), lambda: "nothing is logged")
        write_secret(folder, "node", "server")
        await_true(60, lambda: self.cluster.page("node-0", "/readyz")[0] == 200, lambda: "still unready")

    def test_renewal_keeps_the_hosts_and_refuses_a_replaced_authority(self) -> None:
        old, new, offline = (f"{self.cluster.directory}/{name}" for name in ("old", "new", "offline"))
        for folder in (old, new):
            self.cluster.ringctl("security", "init", folder, "--hosts", "db.example.com")
        shutil.copytree(f"{old}/authority", f"{offline}/authority")
        self.cluster.ringctl("security", "renew", offline)
        pem = Path(offline, "coordinator/identity.pem").read_bytes()
        names = x509.load_pem_x509_certificate(pem).extensions.get_extension_for_class(x509.SubjectAlternativeName)
        self.assertIn(x509.DNSName("db.example.com"), names.value)
        shutil.copy(f"{new}/node/ca.pem", f"{old}/node/ca.pem")
        before = Path(old, "client/identity.pem").read_bytes()
        self.assertIn("does not trust", self.cluster.ringctl("security", "renew", old, check=False).stderr)
        self.assertEqual(Path(old, "client/identity.pem").read_bytes(), before)
