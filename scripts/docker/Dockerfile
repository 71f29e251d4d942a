# syntax=docker/dockerfile:1
#
# An image with the program as its entry point:
#
#   docker build -f scripts/docker/Dockerfile -t praline .
#   docker run --rm -p 127.0.0.1:8545-8547:8545-8547 praline     three nodes of one chain
#   docker run --rm -p 127.0.0.1:8545:8545 praline --nodes 1 --chain-id 1337    a plain dev chain
#   docker run --rm -p 127.0.0.1:8545:8545 -v chain:/data praline --nodes 1 --data-dir /data
#
#   docker run --rm -p 127.0.0.1:8080:8080 -p 127.0.0.1:3000:3000 praline browser    three browser tabs
#
# Without an address a published port is open to the whole network, in spite of the machine's firewall.
#
# Three nodes in three containers: compose.yaml.

FROM rust:1-slim-bookworm AS build
# The C libraries of the EVM (secp256k1, blst, c-kzg) are compiled from their sources. Any version of these tools works.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends gcc libc6-dev make perl \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /praline
COPY Cargo.toml Cargo.lock LICENSE-* ./
COPY src src
COPY benches benches
COPY chain-config chain-config
COPY scripts scripts
ARG TARGETARCH
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/praline/target \
    rustup target add wasm32-unknown-unknown \
    && tab="$(scripts/browser.sh --build-tab)" \
    && PRALINE_EMBED_TAB="$tab" cargo build --profile dist --locked --package praline --package simulator --bins \
    && install -D target/dist/praline "/out/$TARGETARCH/praline" \
    && install target/dist/simulator "/out/$TARGETARCH/praline-simulator" \
    && scripts/package.sh notices /out/licenses \
    && cp LICENSE-* /out/licenses

# The last stage runs nothing, so an image for another processor needs no emulator.
# A new volume gets the owner of the directory at which it is first mounted, as by compose.yaml.
FROM --platform=$BUILDPLATFORM debian:bookworm-slim AS user
RUN useradd --system --uid 10001 --user-group --home-dir /data --shell /usr/sbin/nologin praline \
    && mkdir --parents /empty/data /empty/volumes/1 /empty/volumes/2 /empty/volumes/3

FROM debian:bookworm-slim
COPY --from=user /etc/passwd /etc/group /etc/
COPY --from=user --chown=10001:10001 /empty/ /
# A release replaces the stage `build` by its binaries (`--build-context`).
ARG TARGETARCH
COPY --from=build /out/$TARGETARCH/ /usr/local/bin/
COPY --from=build /out/licenses/ /usr/share/doc/praline/
USER 10001:10001
WORKDIR /data
# Clients connect from outside the container.
ENV PRALINE_HOST=0.0.0.0
EXPOSE 8545 8546 8547 8080 3000
# The node records its ports here for the check. /dev/shm is writable even with `--read-only`.
ENV PRALINE_HEALTH_FILE=/dev/shm/praline.json
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 \
    CMD ["praline", "health"]
ENTRYPOINT ["praline"]
