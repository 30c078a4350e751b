"""A hook of MkDocs: puts the pages of Doxygen into the folder cpp/ of the site, and their names into its search."""

import json
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.plugins import event_priority
from mkdocs.structure.files import File, Files

BUILD = Path(__file__).resolve().parents[2] / "build/site"


@event_priority(-10)
def on_files(files: Files, config: MkDocsConfig) -> Files:
    """docs/site/reference.sh has made these files."""
    for file in sorted((BUILD / "files").rglob("*")):
        if file.is_file():
            files.append(File.generated(config, file.relative_to(BUILD / "files").as_posix(), abs_src_path=str(file)))
    return files


def entries() -> Iterator[dict[str, str]]:
    for scope in ElementTree.parse(BUILD / "cpp.tags").getroot():
        if scope.get("kind") not in ("class", "struct", "namespace"):
            continue
        name, page = scope.findtext("name"), scope.findtext("filename")
        yield {"location": f"cpp/{page}", "title": f"C++: {name}", "text": ""}
        members = {one.findtext("name"): one for one in scope.iter("member") if one.findtext("anchorfile") == page}
        for short, member in members.items():
            yield {"location": f"cpp/{page}#{member.findtext('anchor')}", "title": f"{name}::{short}", "text": ""}


@event_priority(-10)  # after the plugin `search`, and before `offline`
def on_post_build(config: MkDocsConfig) -> None:
    file = Path(config.site_dir, "search/search_index.json")
    index = json.loads(file.read_text(encoding="utf-8"))
    index["docs"] += entries()
    file.write_text(json.dumps(index), encoding="utf-8")
