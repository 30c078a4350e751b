# An image with the program `dunlin`. docs/operating/deploy.md has the steps. Build it in this folder:
#   docker build -f Dockerfile -t dunlin ..
FROM debian:12-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends g++ make cmake \
    libboost1.81-dev libboost-json1.81-dev libsodium-dev libsqlite3-dev libzstd-dev libabsl-dev libssl-dev libcli11-dev \
    libcurl4-openssl-dev
WORKDIR /source
COPY CMakeLists.txt ./
COPY cmake cmake
COPY crdt crdt
COPY net net
COPY lib lib
COPY cli cli
COPY js/src js/src
ARG BUILD_TYPE=Release
ARG JOBS=2
RUN cmake -B build -DCMAKE_BUILD_TYPE=$BUILD_TYPE -DDUNLIN_TESTS=OFF -DDUNLIN_INSTALL=OFF && \
    cmake --build build -j $JOBS --target dunlin && \
    strip build/dunlin

FROM debian:12-slim
# curl is for the health check. Its library and the certificates are for an archive in S3.
RUN apt-get update && apt-get install -y --no-install-recommends curl ca-certificates \
    libboost-json1.81.0 libsodium23 libsqlite3-0 libzstd1 libabsl20220623 tzdata libssl3 && \
    rm -rf /var/lib/apt/lists/*
COPY --from=build /source/build/dunlin /usr/local/bin/dunlin
# A new volume gets the owner of this folder.
RUN install -d -o 1000 -g 1000 -m 700 /data
USER 1000:1000
WORKDIR /data
# A purge, an import and an export need room for temporary files. DUNLIN_ADDRESS is for commands in the container.
ENV DUNLIN_DATA=/data/data.db DUNLIN_LISTEN=0.0.0.0:7700 DUNLIN_ADDRESS=127.0.0.1:7700 SQLITE_TMPDIR=/data TMPDIR=/data
EXPOSE 7700 8080
ENTRYPOINT ["dunlin"]
CMD ["help"]
