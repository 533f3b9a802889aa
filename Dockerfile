# Builds an image of the standalone server: docker build -t presence-tracker .   See docs/operations/docker.md.
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /source
COPY . .
# ReadyToRun lets a node that has just started handle a burst of reconnecting clients.
RUN dotnet publish PresenceTracker.Host -c Release -p:PublishReadyToRun=true -o /app

FROM mcr.microsoft.com/dotnet/aspnet:11.0
WORKDIR /app
COPY --from=build /app .
COPY config config

# Listen on all interfaces, and finish the drain before docker stop kills the process after 10 s.
# This is a file, not ENV, so that the empty variables that Docker Compose passes do not override it.
COPY packaging/container.json .

# The node starts only with PRESENCE_API_KEY or PRESENCE_INSECURE=true, and needs either PRESENCE_REDIS, or PRESENCE_TOKEN and
# PRESENCE_NODE_PUBLIC_HOST, its address for other nodes.
# ASPNETCORE_HTTP_PORTS is cleared because the base image's port would be overridden, with a warning.
# Without the last line, .NET waits ten times as long on a single CPU before it optimizes hot code.
ENV ASPNETCORE_HTTP_PORTS= \
    DOTNET_TC_DelaySingleProcMultiplier=1

# The default store. A volume stays writable with a read-only root file system. Group 0 is for platforms that choose the user ID.
ENV STATE_DIRECTORY=/var/lib/presence
RUN install -d -o $APP_UID -g 0 -m 770 /var/lib/presence
VOLUME /var/lib/presence
USER $APP_UID
EXPOSE 5000 4053

# The image has no HTTP client, but bash can open a connection.
HEALTHCHECK --interval=5s --timeout=3s --start-period=15s CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/5000 && printf 'GET /health/ready HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3 && read -r line <&3 && [[ $line == *' 200 '* ]]"]
ENTRYPOINT ["dotnet", "PresenceTracker.Host.dll"]
