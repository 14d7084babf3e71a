# The node and the CLI in one image. Docker needs BuildKit, its default builder since version 23.
#   docker build -f docker/Dockerfile -t akkakv .
# To build for another CPU, add --platform linux/amd64 or linux/arm64. That needs no emulator, because the last stage runs no command.
# Override the base images with --build-arg. The runtime image needs the ASP.NET Core 11 runtime, and a shell and grep for the users job.
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:11.0
ARG RUNTIME_IMAGE=mcr.microsoft.com/dotnet/aspnet:11.0

FROM --platform=$BUILDPLATFORM ${SDK_IMAGE} AS build
ARG TARGETARCH
# Set to true to include Petabridge.Cmd, for the pbm client (docs/operate/monitoring.md).
ARG WITH_PETABRIDGE_CMD=false
WORKDIR /source
# Copy the files that determine the package set first, so that the restore layer stays cached when only the source changes.
COPY global.json Directory.Build.props Directory.Build.targets Directory.Packages.props .editorconfig ./
COPY src/Core/AkkaKv.Core.csproj src/Core/
COPY src/Client/AkkaKv.Client.csproj src/Client/
COPY src/Protocol/AkkaKv.Protocol.csproj src/Protocol/
COPY src/Storage/AkkaKv.Storage.csproj src/Storage/
COPY src/Node/AkkaKv.Node.csproj src/Node/
COPY src/Cli/AkkaKv.Cli.csproj src/Cli/
RUN dotnet restore src/Cli --arch $TARGETARCH -p:PublishReadyToRun=true -p:WithPetabridgeCmd=$WITH_PETABRIDGE_CMD
COPY src src
COPY hocon hocon
# Ahead-of-time compilation cuts a node's startup CPU time by a third.
RUN dotnet publish src/Cli --arch $TARGETARCH -p:PublishReadyToRun=true -p:WithPetabridgeCmd=$WITH_PETABRIDGE_CMD \
    -c Release --no-restore --no-self-contained -p:RunAnalyzers=false -o /app
RUN mkdir /empty /commands && ln -s /app/akkakv /commands/akkakv

FROM ${RUNTIME_IMAGE}
COPY --from=build /app /app
COPY hocon/docker.conf /etc/akkakv/node.conf
# The node's user owns the volume. Everything else can be read-only. Only the CLI uses /tmp, for large exports and deletions.
COPY --from=build --chown=1654:1654 /empty /data
# Makes `docker exec CONTAINER akkakv status` query the node in the container.
COPY --from=build /commands /usr/local/bin
ENV DOTNET_EnableDiagnostics=0 \
    AKKAKV_SERVERS=http://127.0.0.1:8080
USER 1654:1654
VOLUME /data
# Other nodes and Akka clients; HTTP; Prometheus. The Redis listener is off unless AKKAKV__REDIS__PORT is set.
EXPOSE 4053 4063 8080 9464
# Checks readiness, not just liveness: a node that has no ring or is stopping accepts no requests. The check starts a process, which
# can take seconds in a busy container.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s --retries=3 \
    CMD ["dotnet", "/app/akkakv.dll", "ready"]
# SIGTERM drains and stops the node. It does not remove the node from the ring, so no data moves.
STOPSIGNAL SIGTERM
ENTRYPOINT ["dotnet", "/app/akkakv.dll"]
CMD ["node", "--config", "/etc/akkakv/node.conf"]
