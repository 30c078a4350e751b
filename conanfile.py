"""The recipe for Conan 2. docs/guides/install.md says how to use it, and tests/consumers/conan.sh tests it."""

import re
from pathlib import Path
from typing import Any, ClassVar

from conan import ConanFile
from conan.errors import ConanException, ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy, rmdir

required_conan_version = ">=2.4"


class Dunlin(ConanFile):
    name = "dunlin"
    description = "Replicated objects for C++20 services"
    license = "BSL-1.0"
    topics = ("crdt", "replication", "database")

    package_type = "library"
    # Conan replaces these two with objects that have the chosen values.
    settings: Any = ("os", "arch", "compiler", "build_type")
    options: ClassVar[Any] = {"shared": [True, False], "fPIC": [True, False], "gateway": [True, False], "tool": [True, False]}
    default_options: ClassVar = {"shared": False, "fPIC": True, "gateway": True, "tool": True}
    options_description: ClassVar = {
        "gateway": "The library dunlin::gateway and `dunlin serve`, which need OpenSSL",
        "tool": "The command `dunlin`, which needs CLI11",
    }
    implements = ("auto_shared_fpic",)

    exports_sources = ("CMakeLists.txt", "LICENSE", "cli/*", "cmake/*", "crdt/*", "js/src/*", "lib/*", "net/*")
    test_package_folder = "tests/consumers/conan"

    def set_version(self) -> None:
        project = re.search(r"^project\(dunlin VERSION ([0-9.]+)", Path(self.recipe_folder, "CMakeLists.txt").read_text(), re.MULTILINE)
        if not project:
            raise ConanException("CMakeLists.txt does not give the version of dunlin")
        self.version = project[1]

    def requirements(self) -> None:
        # The public headers use Boost, and a program must have the same minor version as the library, even a shared one.
        self.requires("boost/[>=1.81 <2]", transitive_headers=True, transitive_libs=True, package_id_mode="minor_mode")
        self.requires("libsodium/[>=1.0.18 <2]")
        self.requires("sqlite3/[>=3.37 <4]")
        self.requires("zstd/[>=1.4 <2]")
        self.requires("abseil/[>=20220623]")
        if self.options.gateway:
            self.requires("openssl/[>=3 <4]")
        if self.options.tool:
            self.requires("cli11/[>=2.1 <3]", visible=False)

    def validate(self) -> None:
        if str(self.settings.os).startswith("Windows"):
            raise ConanInvalidConfiguration("dunlin needs a POSIX system. On Windows, use WSL 2.")
        if not re.search(r"64(?!_32)|armv8(?!_32)|s390x|sparcv9", str(self.settings.arch)):
            raise ConanInvalidConfiguration(f"dunlin needs a 64-bit system, and {self.settings.arch} is not one.")
        check_min_cppstd(self, 20)
        if "boost" not in self.dependencies:  # it is the system's
            return
        boost = self.dependencies["boost"].options
        if boost.get_safe("header_only") or boost.get_safe("without_json"):
            raise ConanInvalidConfiguration("dunlin needs the compiled Boost.JSON. Set Boost's header_only and without_json to False.")

    def layout(self) -> None:
        cmake_layout(self)

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables["DUNLIN_TESTS"] = False
        toolchain.cache_variables["DUNLIN_GATEWAY"] = bool(self.options.gateway)
        toolchain.cache_variables["DUNLIN_CLI"] = bool(self.options.tool)
        toolchain.cache_variables["CMAKE_REQUIRE_FIND_PACKAGE_CLI11"] = bool(self.options.tool)  # or CMake would leave the tool out
        toolchain.generate()
        CMakeDeps(self).generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder, "licenses"))
        rmdir(self, Path(self.package_folder, "lib/pkgconfig"))  # it would look for the system's libraries

    def package_info(self) -> None:
        # CMake reads dunlin's own package, so the targets are the same as without Conan.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/dunlin"]
        # The rest is for other build systems.
        self.cpp_info.libs = ["dunlin", "dunlin_net", "dunlin_crdt"]
        if self.options.gateway:
            self.cpp_info.libs.insert(0, "dunlin_gateway")
        if self.settings.os in ("Linux", "FreeBSD"):
            self.cpp_info.system_libs = ["pthread"]
        if not self.options.tool:
            self.cpp_info.bindirs = []
