"""A hook of MkDocs: gives the site the folders of the repository, so that the same links work in both.

Each source file and folder that a page links to becomes a page too, outside of the navigation.
"""

import posixpath
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

TOP = Path(__file__).resolve().parents[2]
LINK = re.compile(r"^ *```.*?^ *```|\]\((?P<path>[\w./-]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL | re.MULTILINE)
IMAGES = {".png", ".svg"}
NOT_SOURCES = {"__pycache__", "node_modules"}
NOT_SEARCHED = "---\nsearch:\n  exclude: true\nhide: [navigation, toc]\n---\n"
LANGUAGES = {".hpp": "cpp", ".mjs": "js", ".service": "ini", ".yml": "yaml"}


def target_of(link: re.Match[str], page: str) -> str | None:
    """The path from the top, if the link leads to something in the repository. MkDocs reports the dead links."""
    if not link["path"]:
        return None
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), link["path"]))
    return path if not path.startswith(".") and (TOP / path).exists() else None


def is_source(path: str) -> bool:
    return Path(path).suffix not in {".md", *IMAGES}


def text_of(path: str) -> str:
    """The Markdown of a page, a source file or a folder."""
    file = TOP / path
    if not is_source(path):
        return file.read_text(encoding="utf-8")
    if file.is_dir():
        names = sorted(one.name for one in file.iterdir() if one.name not in NOT_SOURCES and one.name[0] != ".")
        return f"{NOT_SEARCHED}# `{path}/`\n\n" + "".join(f"- [`{name}`]({file.name}/{name})\n" for name in names)
    language = LANGUAGES.get(file.suffix, file.suffix[1:])
    code = file.read_text(encoding="utf-8", errors="replace")
    return f"{NOT_SEARCHED}# `{path}`\n\n~~~~~~~~{language}\n{code}\n~~~~~~~~\n"


def on_files(files: Files, config: MkDocsConfig) -> Files:
    site = Files([file for file in files if file.src_dir != config.docs_dir])
    manual = {page.relative_to(TOP).as_posix() for page in [*TOP.glob("*.md"), *TOP.glob("docs/**/*.md")]}
    wanted, seen = sorted(manual), set(manual)
    for path in wanted:  # it grows meanwhile
        if Path(path).suffix in IMAGES:
            site.append(File.generated(config, path, abs_src_path=str(TOP / path)))
            continue
        text = text_of(path)
        if (TOP / path).is_dir() or not is_source(path):
            linked = {target for link in LINK.finditer(text) if (target := target_of(link, path))}
            wanted += sorted(linked - seen)
            seen |= linked
            text = with_links_to_pages(text, path)
        inclusion = InclusionLevel.UNDEFINED if path in manual else InclusionLevel.NOT_IN_NAV  # mkdocs.yml decides
        site.append(File.generated(config, path + ".md" * is_source(path), content=text, inclusion=inclusion))
    return site


def with_links_to_pages(text: str, page: str) -> str:
    def mended(link: re.Match[str]) -> str:
        target = target_of(link, page)
        if not target or not is_source(target):
            return link[0]
        return f"]({posixpath.relpath(target + '.md', posixpath.dirname(page) or '.')})"

    return LINK.sub(mended, text)


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """In a table, GitHub needs a backslash before a bar, also in code. MkDocs would show it."""
    return re.sub(r"<td>.*?</td>", lambda cell: cell[0].replace(r"\|", "|"), html)
