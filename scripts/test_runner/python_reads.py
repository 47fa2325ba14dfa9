"""Finds the files and folders of the checkout that a Python script can read, without running it.

A script reaches the checkout only through its imports and through paths derived from `__file__`.
Such a path is followed as far as it is constant: `SOURCE / "docs/a.md"` reads one page,
`SOURCE / "docs" / name` reads all of docs, and `run("git", "-C", SOURCE)` reads everything.
"""

import ast
import dataclasses
import os
import re
from collections.abc import Iterable
from pathlib import Path

DYNAMIC_IMPORTERS = {"importlib", "pkgutil", "runpy"}
# These find the sources through a build tree.
BUILD_TOOLS = {"cmake", "cpack", "ninja"}


@dataclasses.dataclass
class Script:
    reads: set[Path] = dataclasses.field(default_factory=set)  # Includes its direct imports.
    strings: set[str] = dataclasses.field(default_factory=set)
    # The possible values of the variables that hold paths, and of the imported constants.
    variables: dict[str, set[Path]] = dataclasses.field(default_factory=dict)

    def evaluate(self, node: ast.AST) -> set[Path]:
        """Returns the paths that an expression can denote, or none if it is not a known path."""
        match node:
            case ast.Attribute(inner, "parent"):
                return self._joined(inner, "..")
            case ast.Subscript(ast.Attribute(inner, "parents"), ast.Constant(int(level))):
                return self._joined(inner, "../" * (level + 1))
            case ast.Attribute(inner, "parents") | ast.Call(ast.Attribute(_, "dirname"), [inner]):
                return self._joined(inner, "/")  # It is not followed, and may lead anywhere.
            case ast.Name(name, ast.Load()):
                return self.variables.get(name, set())
            case ast.Attribute(_, name) if name.isupper():
                return self.variables.get(name, set())
            case (ast.Call(ast.Name("Path") | ast.Attribute(_, "Path" | "abspath" | "realpath"),
                           [inner]) | ast.Call(ast.Attribute(inner, "resolve" | "absolute"))):
                return self.evaluate(inner)
            case ast.Call(ast.Attribute(inner, "with_name"), [ast.Constant(str(name))]):
                return self._joined(inner, f"../{name}")
            case ast.Call(ast.Attribute(inner, "with_name" | "with_stem" | "with_suffix")):
                return self._joined(inner, "..")
            case (ast.BinOp(inner, ast.Div(), ast.Constant(str(name)))
                  | ast.Call(ast.Attribute(inner, "glob"), [ast.Constant(str(name))])):
                return self._joined(inner, re.sub(r"[^/]*[*?[].*", "", name))
        return set()

    def _joined(self, node: ast.AST, relative: str) -> set[Path]:
        return {Path(os.path.normpath(path / relative)) for path in self.evaluate(node)}


class PythonReads:
    def __init__(self, root: Path, files: Iterable[Path]) -> None:
        self._root = root
        self._scripts: dict[Path, Script] = {}
        self._modules: dict[str, set[Path]] = {}
        for path in files:
            if path.suffix == ".py":
                name = path.parent.name if path.stem == "__init__" else path.stem
                self._modules.setdefault(name, set()).add(path)

    def analyze(self, path: Path) -> Script:
        if path not in self._scripts:
            script = self._scripts[path] = Script(variables={"__file__": {path}})
            try:
                tree = ast.parse(path.read_bytes())
            except (OSError, SyntaxError, ValueError):
                script.reads.add(self._root)
                return script
            # A function can use a global variable that is assigned below it.
            for node in sorted(tree.body, key=lambda node: hasattr(node, "decorator_list")):
                self._visit(path, node)
            if script.strings & BUILD_TOOLS:
                script.reads.add(self._root)
        return self._scripts[path]

    def _visit(self, path: Path, node: ast.AST) -> None:
        script = self._scripts[path]
        match node:
            case ast.Import(aliases):
                for alias in aliases:
                    self._import(path, alias.name)
            case ast.ImportFrom(module, aliases):
                self._import(path, module or "")
                for alias in aliases:
                    self._import(path, alias.name, package=(module or path.parent.name))
                    if alias.asname and alias.name in script.variables:
                        script.variables[alias.asname] = script.variables[alias.name]
            case ast.Constant(str(text)):
                script.strings.add(text)
            case (ast.Call(ast.Attribute(ast.Attribute(ast.Name("sys"), "path")))
                  | ast.Assign([ast.Subscript(ast.Attribute(ast.Name("sys"), "path"))])):
                pass  # Modules are found by name, in any folder.
            case ast.Assign([ast.Name(name)], value) if paths := script.evaluate(value):
                script.variables[name] = script.variables.get(name, set()) | paths
                # A folder above the script, such as SOURCE, counts only where it is used.
                script.reads |= (paths - set(path.parents)) if name.isupper() else paths
            case ast.expr() if paths := script.evaluate(node):
                script.reads |= paths
            case _:
                for child in ast.iter_child_nodes(node):
                    self._visit(path, child)

    def _import(self, path: Path, dotted_name: str, package: str = "") -> None:
        script = self._scripts[path]
        for name in dotted_name.split("."):
            if name in DYNAMIC_IMPORTERS:
                script.reads.add(path.parent)
            for module in sorted(self._modules.get(name, set()) - {path}):
                if package and package.rpartition(".")[2] not in module.parts[-3:-1]:
                    continue
                script.reads.add(module)
                for variable, values in self.analyze(module).variables.items():
                    if variable.isupper():
                        script.variables[variable] = script.variables.get(variable, set()) | values
