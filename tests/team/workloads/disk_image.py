"""A user works inside a loop-mounted ext4 image, as a virtual machine would."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import CHO, KIB, ROOT, Workload, expect

BLOCK = 4 * KIB
FILES = 100
EXTENTS = 6  # More than an inode holds, so each file has a block of extents with a checksum.
# The loop device hides the causes of errors, but an fsync of a second descriptor reports them.
# A device that is detached while it is open lasts until its last user ends.
ATTACH = """exec 3<> disk.img
            trap 'umount -qn ~/guest || true; dd count=0 conv=fsync status=none >&3' EXIT
            device=$(losetup --find --show disk.img)
            { losetup --detach $device; mount -n -t ext4 $device ~/guest; } < $device"""


class DiskImage(Workload):
    owner = CHO
    pause_seconds = 2

    def set_up(self):
        self.shell(WORKSTATION)(f"""mkdir ~/guest; truncate -s 16M disk.img
                                    mkfs.ext4 -q -b {BLOCK} -N 256 -E root_owner disk.img""")
        self.synced, self.is_clean = {}, True

    def step(self, number):
        if not self.is_clean:
            self.shell(WORKSTATION)("e2fsck -fy disk.img 2>&1 || [ $? = 1 ]")
        self.is_clean = False
        self.synced.pop(number % FILES, None)
        old = {file: self.synced.pop(file, b"") for file in ((number - 1) % FILES, number % FILES)}
        new = b"".join(bytes(BLOCK) + self.random.randbytes(BLOCK) for _ in range(EXTENTS))
        (self.local / "new").write_bytes(new)
        appends = [f"setpriv --reuid {CHO} dd if=~/new of=~/guest/{file} bs={BLOCK} status=none "
                   f"seek={len(data) // BLOCK} conv=sparse,fsync" for file, data in old.items()]
        self.shell(WORKSTATION, ROOT)("\n".join([ATTACH, *appends]))
        self.synced |= {file: data + new for file, data in old.items()}
        self.is_clean = True

    def verify(self):
        if not self.is_clean:
            return
        other = self.shell(LOGIN_NODE)
        other("e2fsck -fn disk.img 2>&1")
        reads = "".join(f"dump {file} {self.local}/{file}\n" for file in self.synced)
        other("rm -f ~/[0-9]*; debugfs -f - disk.img", reads.encode())
        for file, data in self.synced.items():
            expect(f"file {file}", (self.local / str(file)).read_bytes(), data)
