"""on_small_cluster.py TEST ARGUMENT...: runs a coherence test on two mounts of two servers.

The test's own cluster has six servers, which would share the guest's one CPU.
"""

import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from harness import cluster  # noqa: E402

if __name__ == "__main__":
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        c.root.chmod(0o755)
        subprocess.run([sys.executable, *sys.argv[1:], "--on", *c.mounts], check=True)
