# kubestow as an image: docker build -f Containerfile -t kubestow .   (podman build finds the file by itself)
#
#   docker run --rm kubestow compare
#   docker run --rm -i kubestow solve - < cluster.json
#
# It has all extras of users. `make container-test` carries the steps out without a container.
FROM python:3.14-slim AS build
WORKDIR /src
COPY . .
RUN pip wheel --no-cache-dir --no-deps --wheel-dir /wheels .

FROM python:3.14-slim
# The search is compiled below: for any CPU of the architecture, into a cache that may be read-only.
ENV NUMBA_CPU_NAME=generic
COPY constraints.txt /tmp/constraints.txt
COPY --from=build /wheels /wheels
RUN wheel=$(ls /wheels/kubestow-*.whl) \
    && pip install --no-cache-dir --constraint /tmp/constraints.txt "${wheel}[dask,report,study,traces]" \
    && kubestow --compile \
    && rm -r /wheels /tmp/constraints.txt \
    && useradd --uid 10001 --no-create-home kubestow
USER 10001
WORKDIR /tmp
ENTRYPOINT ["kubestow"]
