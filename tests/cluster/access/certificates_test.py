"""Certificates from `cairn tls` in a real cluster whose processes all talk over TCP."""

import contextlib
import json
import os
import shutil
import sys
import tempfile
import threading
import time

from hand_made import HandMadeCluster, free_ports
from harness import binaries, main, run, wait_until

USAGE, NOT_FOUND, DENIED, UNAVAILABLE = 2, 3, 4, 5


def cairn(*words, check=True):
    return run(binaries() / "cairn", *words, check=check)


class RoleCluster(HandMadeCluster):
    """Each server has its certificates in its own directory; tls/ holds that of the admin."""

    def write_files(self):
        super().write_files()
        self.authority = self.root / "ca"
        shutil.rmtree(self.directory / "tls")
        cairn("tls", "init-ca", "--ca-dir", self.authority)
        self.issue_all()

    def holders(self):
        """Maps the name of a directory to the role of its certificate."""
        return ({f"meta{number}": "metaserver" for number in self.grpc}
                | {f"chunk{number}": "chunkserver" for number in self.chunks}
                | {"web": "client", "tls": "admin"})

    def issue(self, role, name, *options, authority=None):
        """Returns the path of the certificate."""
        cairn("tls", "issue", role, name, "--ca-dir", authority or self.authority,
              "--out", self.directory / name, "--force", *options)
        return self.directory / name / f"{role}.crt"

    def issue_all(self, *options):
        for name, role in self.holders().items():
            self.issue(role, name, *options)

    def sign_again(self, certificate, *options):
        """Makes with openssl what `cairn tls` does not make."""
        request = self.root / "request"
        run("openssl", "x509", "-x509toreq", "-copy_extensions", "copy", "-in", certificate,
            "-key", certificate.with_suffix(".key"), "-out", request)
        run("openssl", "x509", "-req", "-copy_extensions", "copy", "-in", request,
            "-CA", self.authority / "ca.crt", "-CAkey", self.authority / "ca.key",
            "-out", certificate, *options)
        return certificate

    def tls_table(self, name):
        if name == "admin":
            return super().tls_table(name)
        base = self.directory / name / self.holders()[name]
        return (f'[tls]\nca = "{base.parent}/ca.crt"\ncertificate = "{base}.crt"\n'
                f'key = "{base}.key"\n')

    def mount_with(self, certificate, source=None):
        self.mounts = [self.root / "mnt"]
        self.mount.mkdir(exist_ok=True)
        return run(binaries() / "cairn-fuse", source or ",".join(self.frames.values()), self.mount,
                   "-o", f"ca={certificate.parent}/ca.crt,cert={certificate},"
                   f"key={certificate.with_suffix('.key')},no-unix,"
                   f"log={self.directory}/log/web.log", check=False)

    def verb_with(self, certificate, *words, address=None):
        (certificate.parent / "client.toml").write_text(
            f'metaservers = ["{address or self.grpc[1]}"]\n[tls]\n'
            f'ca = "{certificate.parent}/ca.crt"\ncertificate = "{certificate}"\n'
            f'key = "{certificate.with_suffix(".key")}"\n')
        return cairn(*words, "--dir", certificate.parent, check=False)

    def logged(self, name, text):
        return (self.directory / "log" / f"{name}.log").read_text().count(text)

    def await_line(self, name, text, times=1):
        wait_until(lambda: self.logged(name, text) >= times, 30, f"{name} to log: {text}")

    @contextlib.contextmanager
    def reloading(self):
        """Waits at its end until the servers and the mount have loaded what changed in it."""
        line = "certificate reloaded"
        before = {name: self.logged(name, line) for name in [*self.processes, "web"]}
        yield
        for name, count in before.items():
            self.await_line(name, line, count + 1)

    def expiring(self):
        return sorted(item["subject"].split()[0]
                      for item in json.loads(self.cairn("health", "--json").stdout)
                      if item["code"] == "CERT_EXPIRING")


@contextlib.contextmanager
def role_cluster(**shape):
    """One that is not started yet. Its logs are printed when the test fails."""
    root = tempfile.mkdtemp(prefix="cairn-", dir=os.environ.get("CAIRN_TEST_ROOT", "/tmp"))
    made = RoleCluster(root, mounts=0, **shape)
    try:
        yield made
    except BaseException:
        print(*made.logs(), sep="\n", file=sys.stderr)
        raise
    finally:
        made.end()
        shutil.rmtree(root, ignore_errors=True)


def refused(attempt, code, text):
    """The time is printed and not judged; an attempt that waited ends with another exit code."""
    started = time.monotonic()
    result = attempt()
    print(f"  {time.monotonic() - started:.2f} s: {result.stderr.strip()}")
    assert result.returncode == code and text in result.stderr, (code, text, result)


def past_validity():
    """OpenSSL 3.4 brought options for dates, and no longer takes a negative number of days."""
    if "-not_after" in run("openssl", "x509", "-help").stderr:
        return ["-not_before", "20200101000000Z", "-not_after", "20200102000000Z"]
    return ["-days", -1]


def bad_certificates_and_ports_are_explained():
    with role_cluster(metaservers=1) as made:
        made.up()
        cairn("tls", "init-ca", "--ca-dir", made.root / "other")
        foreign = made.issue("admin", "foreign", authority=made.root / "other")
        expired = made.sign_again(made.issue("admin", "old"), *past_validity())
        for certificate, told, logged in (
                (foreign, f"not signed by the CA in {foreign.parent}/ca.crt",
                 f"refuses the certificate {made.directory}/meta1/metaserver.crt"),
                (expired, f"{expired} expired on", '"admin-old" expired on')):
            refused(lambda: made.mount_with(certificate), DENIED, told)
            refused(lambda: made.verb_with(certificate, "status"), DENIED, told)
            made.await_line("meta1", logged, times=2)

        server = made.directory / "chunk1/chunkserver.crt"
        refused(lambda: made.mount_with(server), DENIED, f"{server} is refused")
        made.await_line("meta1", "has the role chunkserver, not client")

        client = made.directory / "web/client.crt"
        assert made.verb_with(client, "status").returncode == 0
        refused(lambda: made.verb_with(client, "server", "drain", 1), DENIED, str(client))
        made.await_line("meta1", '"web" may not call ADMIN_SET_SERVER')

        refused(lambda: made.mount_with(client, made.grpc[1]), USAGE, "is a gRPC port")
        refused(lambda: made.verb_with(client, "status", address=made.frames[1]), USAGE,
                "is not the gRPC port")
        # One refusal does not hide that the others are down.
        addresses = [made.frames[1], *(f"127.0.0.1:{port}" for port in free_ports(2))]
        refused(lambda: cairn("status", "--cluster", ",".join(addresses), "--tls-dir",
                              client.parent, check=False), UNAVAILABLE, "connection refused")
        # One right address is enough.
        made.mount_with(client, f"{made.grpc[1]},{made.frames[1]}").check_returncode()


def a_host_that_cannot_start_is_in_the_log_of_the_metaserver():
    with role_cluster(metaservers=1) as made:
        def start_chunkserver():
            config, = (made.directory / "chunk1").glob("*.toml")
            return run(binaries() / "cairn-chunkserver", "--config", config, check=False)

        made.write_files()
        made.start("meta", 1)
        made.found()
        authority = made.directory / "meta1/ca.crt"
        client, server = (made.directory / name
                          for name in ("web/client.crt", "chunk1/chunkserver.crt"))
        server.unlink()
        refused(start_chunkserver, 1, str(server))
        made.await_line("meta1", f"a certificate signed by the CA in {authority}")

        for suffix in (".crt", ".key"):
            client.with_suffix(suffix).rename(server.with_suffix(suffix))
        refused(start_chunkserver, 1, f"{server} has the role client")
        made.await_line("meta1", 'the client certificate "web" may not call')

        refused(lambda: made.mount_with(client), NOT_FOUND, str(client))
        made.await_line("meta1",
                        f"has no certificate; it needs one signed by the CA in {authority}")


def a_mount_prefers_its_own_certificate_only_if_that_has_a_role():
    with role_cluster(metaservers=1) as made:
        made.write_files()
        client = made.issue("client", "tls")
        words = ["mount", "localhost", made.root, "--print-fstab", "--tls-dir", client.parent]
        assert "client.crt" in cairn(*words).stdout
        (made.root / "names").write_text("subjectAltName=DNS:cairn\n")
        made.sign_again(client, "-extfile", made.root / "names")
        assert "admin.crt" in cairn(*words).stdout


def a_chunkserver_joins_once_its_expired_certificate_is_renewed():
    with role_cluster(metaservers=1) as made:
        made.write_files()
        expired = made.sign_again(made.directory / "chunk1/chunkserver.crt", *past_validity())
        made.start("meta", 1)
        made.found()
        made.start("chunk", 1)
        made.await_line("chunk1", f"refused by the peer: the certificate {expired} expired")
        made.await_line("meta1", '"chunkserver-chunk1" expired')
        cairn("tls", "renew", "--tls-dir", expired.parent, "--ca-dir", made.authority)
        made.await_line("chunk1", "joined the cluster")
        assert made.logged("meta1", "expired") == 1 and not made.logged("meta1", "Handshake")


def a_mount_outlasts_servers_that_restart_with_expired_certificates():
    with role_cluster(chunkservers=3, copies=3) as made:
        def write_files(name):
            data = os.urandom(1 << 20)
            files = [made.mount / f"{name}{number}" for number in range(12)]
            for file in files:
                file.write_bytes(data)
            run("sync", *files)
            assert all(file.read_bytes() == data for file in files)

        made.up().mount_with(made.directory / "web/client.crt").check_returncode()
        write_files("before")
        for kind, number in (("chunk", 1), ("meta", made.leader())):
            name = f"{kind}{number}"
            made.sign_again(made.directory / name / f"{kind}server.crt", *past_validity())
            made.kill(kind, number)
            made.start(kind, number)
            made.await_line(name, "peers will refuse this process")
            write_files(kind)


def a_metaserver_that_its_peers_would_refuse_is_named():
    with role_cluster() as made:
        def spoil():
            (made.root / "names").write_text("subjectAltName=DNS:cairn\n")
            return made.sign_again(made.directory / "meta1/metaserver.crt", "-subj", "/CN=hostA",
                                   "-extfile", made.root / "names")

        made.write_files()
        certificate = spoil()
        for number in made.grpc:
            made.start("meta", number)
            made.await_line(f"meta{number}", "metaserver started")
        founders = ",".join(f"{made.frames[n]}/{made.grpc[n].split(':')[1]}" for n in made.grpc)
        refused(lambda: cairn("cluster", "init", "--meta", founders, "--tls-dir",
                              made.directory / "tls", check=False),
                DENIED, f'{certificate}: the certificate is for "hostA"')
        made.issue("metaserver", "meta1")
        made.found()

        # In a group that exists, both sides log it as soon as the member asks for votes.
        made.kill("meta", 1)
        spoil()
        made.start("meta", 1)
        made.await_line("meta1", "metaserver started", times=2)
        made.leader()
        made.cairn("meta", "transfer-leader", 1, check=False)
        made.await_line("meta2", "metaserver refused")
        made.await_line("meta1", "rejected by another metaserver")


def health_warns_until_the_certificates_are_renewed():
    with role_cluster(chunkservers=2) as made:
        made.up().mount_with(made.directory / "web/client.crt").check_returncode()
        assert not made.expiring()
        made.issue_all("--days", 5)
        everybody = 2 * ["chunkserver"] + 3 * ["metaserver"] + ["mount"]
        wait_until(lambda: made.expiring() == everybody, 60, "CERT_EXPIRING for every process")
        for name in made.holders():
            cairn("tls", "renew", "--tls-dir", made.directory / name, "--ca-dir", made.authority)
        wait_until(lambda: not made.expiring(), 60, "the warnings to end")
        os.truncate(made.directory / "meta1/metaserver.crt", 200)
        made.await_line("meta1", "the previous one stays in use")
        made.wait_healthy()


def the_authority_is_replaced_under_a_mount():
    with role_cluster(chunkservers=3, copies=3) as made:
        def trust(*authorities):
            bundle = "".join((one / "ca.crt").read_text() for one in authorities)
            with made.reloading():
                for name in made.holders():
                    (made.directory / name / "ca.crt").write_text(bundle)

        made.up().mount_with(made.directory / "web/client.crt").check_returncode()
        data = os.urandom(3 << 20)
        (made.mount / "before").write_bytes(data)
        left_behind = made.issue("admin", "left")
        old, made.authority = made.authority, made.root / "new"
        cairn("tls", "init-ca", "--ca-dir", made.authority)
        trust(old, made.authority)
        with made.reloading():
            made.issue_all()
        trust(made.authority)
        refused(lambda: made.verb_with(left_behind, "status"), DENIED, "not signed by the CA")

        # The processes that keep running now have to make new connections.
        for kind, number in (("meta", made.leader()), ("chunk", 1)):
            made.kill(kind, number)
            made.start(kind, number)
        made.await_line("chunk1", "joined the cluster", times=2)
        run("cp", made.mount / "before", made.mount / "after")
        run("sync", made.mount / "after")
        (made.mount / "before").unlink()
        made.wait_healthy()
        made.cairn("fsck")
        assert (made.mount / "after").read_bytes() == data
        assert not any(made.logged(name, "may not call") for name in made.processes)


def one_wrong_port_is_not_final_while_the_other_server_is_slow():
    with role_cluster() as made:
        made.up()
        slow = made.leader() % 3 + 1
        made.pause("meta", slow)
        stall = threading.Timer(1.5, made.resume, ["meta", slow])
        stall.start()
        mounted = made.mount_with(made.directory / "web/client.crt",
                                  f"{made.grpc[slow % 3 + 1]},{made.frames[slow]}")
        stall.join()
        assert mounted.returncode == 0, mounted


if __name__ == "__main__":
    main(one_wrong_port_is_not_final_while_the_other_server_is_slow,
         bad_certificates_and_ports_are_explained,
         a_host_that_cannot_start_is_in_the_log_of_the_metaserver,
         a_mount_prefers_its_own_certificate_only_if_that_has_a_role,
         a_chunkserver_joins_once_its_expired_certificate_is_renewed,
         a_mount_outlasts_servers_that_restart_with_expired_certificates,
         a_metaserver_that_its_peers_would_refuse_is_named,
         health_warns_until_the_certificates_are_renewed,
         the_authority_is_replaced_under_a_mount)
