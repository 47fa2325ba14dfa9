"""Sources are edited on one host, and make rebuilds only what has changed on the other."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import BEN, HOME, Workload, expect

MODULES = 6
MAKEFILE = "sum: $(patsubst %.c,%.o,$(wildcard *.c))\n\tgcc -o $@ $^\nCC = gcc\n"


class Compiler(Workload):
    area = HOME
    owner = BEN
    pause_seconds = 8

    def set_up(self):
        self.editor, self.builder = self.shell(WORKSTATION), self.shell(LOGIN_NODE)
        names = [f"value{module}" for module in range(MODULES)]
        main = (f"int printf(const char*, ...); extern int {', '.join(names)};\n"
                f'int main() {{ printf("%d", {" + ".join(names)}); }}\n')
        self.editor.write("sum.c", main.encode())
        self.editor.write("Makefile", MAKEFILE.encode())
        self.values, self.is_built = {}, False

    def step(self, number):
        if self.random.random() < 0.3:
            self.editor, self.builder = self.builder, self.editor
        edited = self.random.sample(range(MODULES), 2 if self.is_built else MODULES)
        was_built, self.is_built = self.is_built, False
        for module in edited:
            value = self.values[module] = self.random.randrange(10 ** 6)
            self.editor(f"echo 'int value{module} = {value};' > .swap; mv .swap m{module}.c")
        commands = self.builder(f"make -j2 {'' if was_built else '--always-make'}; sync .")
        if was_built:
            expect(f"compiler runs in {commands}", commands.count(" -c "), len(edited))
        self.is_built = True

    def verify(self):
        if self.is_built:
            expect("the program's output", self.editor("./sum"), str(sum(self.values.values())))
