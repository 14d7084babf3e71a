# The node and the command line in one image.
#   docker build -f docker/Dockerfile -t akkakv .
# Both base images may be others (--build-arg): the second one needs the ASP.NET Core runtime 10 and a shell that can make a folder.
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:10.0
ARG RUNTIME_IMAGE=mcr.microsoft.com/dotnet/aspnet:10.0

FROM ${SDK_IMAGE} AS build
WORKDIR /source
# What decides which packages are needed, before what changes with every commit: the restore is kept as long as these stay the same.
COPY global.json Directory.Build.props Directory.Packages.props .editorconfig ./
COPY src/Core/AkkaKv.Core.csproj src/Core/
COPY src/Client/AkkaKv.Client.csproj src/Client/
COPY src/Protocol/AkkaKv.Protocol.csproj src/Protocol/
COPY src/Storage/AkkaKv.Storage.csproj src/Storage/
COPY src/Node/AkkaKv.Node.csproj src/Node/
COPY src/Cli/AkkaKv.Cli.csproj src/Cli/
RUN dotnet restore src/Cli --use-current-runtime -p:PublishReadyToRun=true
COPY src src
COPY hocon hocon
# Compiled for the machine beforehand: a node serves after two thirds of the processor time.
RUN dotnet publish src/Cli -c Release --no-restore --use-current-runtime --no-self-contained -p:PublishReadyToRun=true -p:RunAnalyzers=false -o /app

FROM ${RUNTIME_IMAGE}
COPY --from=build /app /app
COPY hocon/docker.conf /etc/akkakv/node.conf
# The volume belongs to the user that the node runs as; everything else may be read-only, /tmp included.
RUN mkdir /data && chown 1654:1654 /data \
    # `docker exec CONTAINER akkakv status` asks the node in the container.
    && ln -s /app/akkakv /usr/local/bin/akkakv
ENV DOTNET_EnableDiagnostics=0 \
    AKKAKV_SERVERS=http://127.0.0.1:8080
USER 1654:1654
VOLUME /data
# Other nodes and Akka clients; HTTP; Prometheus.
EXPOSE 4053 4063 8080 9464
# Ready, not only alive: a node without a ring, or one that is stopping, takes no requests.
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 \
    CMD ["dotnet", "/app/akkakv.dll", "ready"]
# SIGTERM drains and stops. Only leaving the ring, which is another thing, moves data away.
STOPSIGNAL SIGTERM
ENTRYPOINT ["dotnet", "/app/akkakv.dll"]
CMD ["node", "--config", "/etc/akkakv/node.conf"]
