"""The test package of the recipe: `conan create` builds and runs these programs with the new package."""

from pathlib import Path

from conan import ConanFile
from conan.tools.build import can_run
from conan.tools.cmake import CMake, CMakeToolchain, cmake_layout


class Consumer(ConanFile):
    settings = ("os", "arch", "compiler", "build_type")
    generators = ("CMakeDeps", "VirtualRunEnv")

    def requirements(self) -> None:
        self.requires(self.tested_reference_str, run=True)

    def layout(self) -> None:
        cmake_layout(self)

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables["WITH_GATEWAY"] = bool(self.dependencies["dunlin"].options.gateway)
        toolchain.generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def test(self) -> None:
        if not can_run(self):
            return
        dunlin = self.dependencies["dunlin"]
        self.run(f'"{Path(self.build_folder, self.cpp.build.bindir, "hello")}"', env="conanrun")
        if dunlin.options.gateway:
            self.run(f'"{Path(self.build_folder, self.cpp.build.bindir, "gateway")}"', env="conanrun")
        if dunlin.options.tool:
            self.run("dunlin --version", env="conanrun")
