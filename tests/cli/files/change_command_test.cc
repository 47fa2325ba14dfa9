#include "cli/files/change_command.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "common/file.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

// The changed file leaves a trace if it is run, and so does its name if it is evaluated.
class ChangeCommandTest : public ::testing::Test {
 protected:
  ChangeCommandTest() {
    WriteProgram(path_, ": >ran");
    WriteProgram(directory_ / "note", R"(printf '[%s]' $LABEL "$@" >>notes)");
  }
  static void WriteProgram(const std::string& path, const std::string& text) {
    std::ofstream(path) << "#!/bin/sh\n" << text << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }
  Status Execute(const std::string& command) {
    v1::Change change;
    change.set_path(path_);
    const std::string setup = fmt::format(
        "cd '{}'; exec </dev/null >output 2>&1; : >notes; unset LABEL NONE; trap wait EXIT\n",
        directory_.path());
    Status status = RunForChange(setup + command, change);
    EXPECT_FALSE(std::filesystem::remove(directory_ / "ran")) << command;
    return status;
  }
  void ExpectNotes(const std::string& command, const std::string& expected) {
    EXPECT_THAT(Execute(command), IsOk()) << command;
    EXPECT_EQ(LoadFile(PosixFiles(), directory_ / "notes").value_or(""), expected) << command;
  }

  TemporaryDirectory directory_;
  const std::string path_ = directory_ / "new $(touch ran) *";
  const std::string noted_ = "[" + path_ + "]";
};

TEST_F(ChangeCommandTest, TheFinalCommandGetsThePathWhateverTerminatesIt) {
  for (const std::string command :
       {"./note", "true && ./note", "true |\n./note", ">log ./note 2>&1", "A='b c' ./note",
        "# it's\n./note", "H=./note; $H", "$NONE ./note", "$(echo ./note)", "'./note'",
        "exec ./note", "env A=/b timeout 60 ./note", "eval ./note", "env -S./note",
        "flock lock env -u A ./note", "f() { ./note \"$2\"; }; f x",
        "cat <<-'END'\n\tit's\n\tEND\n./note", "./note $(case a in a) true;; esac)"}) {
    for (const char* end : {"", " ", "\n", ";", " ;\n\n", "&", " \\\n", " &>log"}) {
      ExpectNotes(command + end, noted_);
    }
  }
}

TEST_F(ChangeCommandTest, ArgumentsThatResembleSyntaxAreKept) {
  ExpectNotes("./note \\;", "[;]" + noted_);
  ExpectNotes("./note ';\n' \"&\"", "[;\n][&]" + noted_);
  ExpectNotes("./note '$1' \\$1\n", "[$1][$1]" + noted_);
  ExpectNotes("./note a#b done A=1", "[a#b][done][A=1]" + noted_);
  ExpectNotes("./note $((1 << (2))) ${NONE:-;} `echo a;`", "[4][;][a]" + noted_);
  ExpectNotes("./note \"$(echo \")'\")\"", "[)']" + noted_);
  ExpectNotes("LABEL=a \"./note\"", "[a]" + noted_);
  ExpectNotes("shift; \"./note\"", "[]");
  ExpectNotes("head -n 1 >notes <", "#!/bin/sh\n");
}

TEST_F(ChangeCommandTest, ACompleteScriptFindsThePathInItsFirstParameter) {
  for (const char* command :
       {"./note \"$1\";", "exec ./note \"$CAIRN_PATH\"\n", "./note \"$1\" # comment",
        "if true; then ./note \"$1\"; fi", "{ ./note \"$@\"; } >log", "(./note \"$1\")",
        "./note \"$1\"; A=1", "echo './note \"$CAIRN''_PATH\"' | sh;",
        "sh <<'END'\n./note \"$CAIRN_PATH\"\nEND"}) {
    ExpectNotes(command, noted_);
  }
}

TEST_F(ChangeCommandTest, ACommandThatPassesThePathGetsNoSecondCopy) {
  for (const char* command : {R"(./note "$1")", R"(./note "${CAIRN_PATH}")", R"(./note "$@" >log)",
                              R"(f() { ./note "$@"; }; f "$1")", R"(f=$1; ./note "$f")",
                              R"(./note "$1" && rm -f lock)"}) {
    ExpectNotes(command, noted_);
  }
  for (const char* command :
       {R"(wc -l <"$1" | tee notes)", R"(n=$(wc -l <"$1"); echo $n | tee notes)",
        "wc -l <\"$CAIRN_PATH\" |\n tee notes", R"({ wc -l <"$CAIRN_PATH"; } | tee notes)",
        R"(wc -l <"$CAIRN_PATH" >notes)"}) {
    ExpectNotes(command, "2\n");
  }
  EXPECT_EQ(LoadFile(PosixFiles(), path_).value_or(""), "#!/bin/sh\n: >ran\n");
}

TEST_F(ChangeCommandTest, ACommandThatOverwritesOrRemovesItsOwnFileSparesTheChangedOne) {
  ExpectNotes("echo built 2>&1 | tee -a notes", "built\n");
  ExpectNotes(R"(./note "$CAIRN_PATH" && /bin/rm -f stamp)", noted_);
  EXPECT_EQ(LoadFile(PosixFiles(), path_).value_or(""), "#!/bin/sh\n: >ran\n");
  ExpectNotes(R"(./note "$CAIRN_PATH" && rm -f)", noted_);
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(ChangeCommandTest, ACommandThatOnlyTestsOrLogsThePathStillGetsIt) {
  for (const char* command :
       {R"([ -s "$1" ] && ./note)", R"(test ! -s "$1" || ./note)", R"(f() { ./note "$1"; }; f)",
        R"(./note >"$1.log")", R"(./note 2>"$(dirname "$1")/log")",
        R"(echo "$CAIRN_PATH" | cat; ./note)", R"(ls "$CAIRN_PATH" && ./note)"}) {
    ExpectNotes(command, noted_);
  }
  ExpectNotes(R"(./note -o "$CAIRN_PATH.out")", "[-o][" + path_ + ".out]" + noted_);
}

TEST_F(ChangeCommandTest, ACommandWithoutAProgramFails) {
  for (const char* command : {"$NONE",
                              "$(true)",
                              "`true`",
                              "A=1 $NONE ${NONE} >log",
                              "exec $NONE",
                              "command --",
                              "env",
                              "/usr/bin/env A=/b",
                              "nice -n 5 timeout 1.5m $NONE",
                              "true &&",
                              "true |",
                              "echo '",
                              "timeout -s KILL 5 $NONE",
                              "env -u A $NONE",
                              "timeout .5 $NONE",
                              "timeout inf $NONE",
                              "ionice --class idle $NONE",
                              "runuser -u root -- $NONE",
                              "prlimit $NONE",
                              "flock -w 1 lock $NONE",
                              "taskset -c 0-1 env",
                              "eval \"$NONE\"",
                              "eval 'true;'",
                              "eval 'true &&'"}) {
    EXPECT_THAT(Execute(command), StatusIs(ErrorCode::kIoError)) << command;
  }
}

TEST_F(ChangeCommandTest, NoEndingRunsThePath) {
  const auto endings = {"",   "\n", ";",    "&",      "||",    "! ",      " A=1", " 2>log",
                        " #", "\\", "\\\n", " $NONE", " exec", " <<E\nE", ">&",   "$(:)"};
  for (const std::string start : {"false", "false;"}) {
    for (const char* first : endings) {
      for (const char* second : endings) (void)Execute(start + first + second);
    }
  }
  EXPECT_THAT(Execute("eval"), IsOk());
}

}  // namespace
}  // namespace cairn
