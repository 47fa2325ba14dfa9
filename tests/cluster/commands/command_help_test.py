"""Man pages and completion scripts, read by mandoc and by the real shells."""

import pathlib
import re
import tempfile

from commands.command_tree import all_commands, options_of, verbs_below
from harness import binaries, main, run

# Each defines `offer LINE`, which prints on one line what the shell offers at the end of LINE.
OFFER = {
    "bash": """offer() {
        mapfile -t -d ' ' COMP_WORDS < <(printf '%s ' "$1")
        COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _cairn; echo "${COMPREPLY[*]}"; }""",
    # The completion system of zsh runs only in its line editor, so its functions are played.
    "zsh": """compdef() { : }; _files() { echo }; _describe() { echo ${${(P)2}%%:*} }
        offer() { words=("${(@s: :)1}"); CURRENT=$#words; _cairn }""",
    "fish": r"""function offer
        echo -- (complete -C $argv[1] | string replace -r '\t.*' ''); end""",
}


def every_verb_has_a_page_with_all_its_options():
    commands = list(all_commands())
    assert ("server", "drain") in commands and "--wait" in options_of(("server", "drain"))
    with tempfile.TemporaryDirectory() as directory:
        run(binaries() / "cairn", "manual", directory)
        for verb in commands:
            page = pathlib.Path(directory, "-".join(["cairn", *verb]) + ".1")
            shown = re.sub(".\b", "", run("mandoc", "-T", "ascii", page).stdout)
            missing = {*options_of(verb), *verbs_below(verb)} - set(re.findall(r"[-\w]+", shown))
            assert not missing, f"{page.name} lacks {missing}"
            lint = run("mandoc", "-T", "lint", "-W", "warning", page, check=False).stdout
            assert all("missing date" in line for line in lint.splitlines()), lint


def every_shell_offers_all_verbs_and_options():
    wanted = {"cairn server rm 1 -": options_of(("server", "remove"))}
    for verb in all_commands():
        line = " ".join(["cairn", *verb])
        wanted[f"{line} -"] = options_of(verb)
        if verbs_below(verb):
            wanted[f"{line} "] = verbs_below(verb)
    for shell, offer in OFFER.items():
        script = [offer, run(binaries() / "cairn", "completion", shell).stdout]
        script += [f"offer '{line}'" for line in wanted]
        answers = run(shell, input="\n".join(script)).stdout.splitlines()
        for (line, words), answer in zip(wanted.items(), answers, strict=True):
            assert set(answer.split()) == set(words), f"{shell}: '{line}' offers {answer}"


if __name__ == "__main__":
    main(every_verb_has_a_page_with_all_its_options, every_shell_offers_all_verbs_and_options)
