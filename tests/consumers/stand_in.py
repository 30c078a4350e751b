"""A Conan recipe for conan.sh. Under the name of one of dunlin's libraries, it makes a package that leads to the system's copy.

Conan then generates CMake packages for the libraries, as it does for those of Conan Center.
"""

from conan import ConanFile

# For each package: the name for find_package, and its targets with their libraries.
NAMES = {
    "abseil": ("absl", {"absl::time": ["absl_time", "absl_time_zone"]}),
    "boost": ("Boost", {"Boost::headers": [], "Boost::json": ["boost_json"]}),
    "libsodium": ("libsodium", {"libsodium::libsodium": ["sodium"]}),
    "sqlite3": ("SQLite3", {"SQLite::SQLite3": ["sqlite3"]}),
    "zstd": ("zstd", {"zstd::libzstd_static": ["zstd"]}),
}


class StandIn(ConanFile):
    package_type = "static-library"

    def package_info(self) -> None:
        file, targets = NAMES[self.name]
        self.cpp_info.set_property("cmake_file_name", file)
        for target, libraries in targets.items():
            part = self.cpp_info.components[target.partition("::")[2]]
            part.set_property("cmake_target_name", target)
            part.includedirs, part.libdirs, part.system_libs = [], [], libraries
