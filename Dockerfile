# Builds Barnabas on a system that tools/setup does not support. This file is
# untested with Docker. CONTRIBUTING.md describes its use.
#
#   docker build --output out/package .
#
# The result is a folder of packages. One of them is the image that runs a broker.

FROM debian:12 AS source
WORKDIR /src/barnabas
# With these files first, a change of the source does not repeat the installation.
COPY tools/setup tools/
COPY tools/lib tools/lib/
RUN tools/setup --package
COPY . .

FROM source AS build
RUN --mount=type=cache,target=/root/.cache/barnabas/bazel tools/package

FROM scratch
COPY --from=build /src/barnabas/out/package/ /
