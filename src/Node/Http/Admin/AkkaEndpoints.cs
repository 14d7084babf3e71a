using System.Globalization;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Routes that list, change and stream the membership of the Akka cluster, equivalent to <c>pbm cluster</c>. They move no data, because
/// only the ring determines partition ownership.
/// </summary>
internal static class AkkaEndpoints
{
    private const int EventLimit = 1_000;
    private static readonly TimeSpan WriteGracePeriod = TimeSpan.FromSeconds(2);

    public static HttpRoute[] Routes =>
    [
        new("GET /cluster/akka", RouteRule.Viewer, WithCluster((http, cluster) => HttpDoor.OkAsync(http, Describe(cluster))),
            () => ApiOperation.Returning<AkkaClusterResponse>("akkaCluster", "List the Akka cluster members")),
        new("GET /cluster/akka/events", RouteRule.Viewer, WithCluster(TailAsync), () => new(
            "akkaEvents", "Stream Akka cluster events", [],
            new ApiResult(200, "One event per line, starting with the current members.", ApiContent.JsonLines<AkkaEventInfo>()))),
        Command("join", (cluster, address) => cluster.Join(address), "akkaJoin", "Join the Akka cluster at an address"),
        Command("leave", (cluster, address) => cluster.Leave(address), "akkaLeave", "Make a member leave the Akka cluster"),
        Command("down", (cluster, address) => cluster.Down(address), "akkaDown", "Down an Akka member"),
        new("POST /cluster/akka:down-unreachable", RouteRule.Admin, WithCluster(DownUnreachableAsync),
            () => new("akkaDownUnreachable", "Down all unreachable Akka members", [], Submitted)),
    ];

    private static ApiResult Submitted => new(202, "The command was submitted. It moves no data.", ApiContent.Json<AkkaCommandResponse>());

    private static HttpRoute Command(string verb, Action<Cluster, Address> command, string id, string summary) => new(
        $"POST /cluster/akka:{verb}", RouteRule.Admin, WithCluster((http, cluster) => SubmitAsync(http, cluster, command)),
        () => new(id, summary, [new("address", "An Akka address. The default is the responding node.")], Submitted));

    private static NodeHandler WithCluster(Func<HttpContext, Cluster, Task> handler) => (http, node) =>
        node.Lifecycle.System is { WhenTerminated.IsCompleted: false } system
            ? handler(http, Cluster.Get(system))
            : HttpDoor.FailAsync(http, new NotReady("its actor system is being restarted"));

    private static Task DownUnreachableAsync(HttpContext http, Cluster cluster)
    {
        var unreachable = cluster.State.Unreachable.Select(member => member.Address).ToList();
        foreach (var address in unreachable) cluster.Down(address);
        return AcceptAsync(http, unreachable);
    }

    private static Task SubmitAsync(HttpContext http, Cluster cluster, Action<Cluster, Address> command)
    {
        var text = http.Request.Query["address"].ToString();
        Address address;
        try
        {
            address = text.Length == 0 ? cluster.SelfAddress : Address.Parse(text);
        }
        catch (Exception e) when (e is UriFormatException or ArgumentException)
        {
            throw new BadHttpInput($"'{text}' is not an Akka address. Use the form {cluster.SelfAddress}.");
        }

        if (address.Host is null || address.Port is null)
            throw new BadHttpInput($"'{text}' has no host and port. Use the form {cluster.SelfAddress}.");
        command(cluster, address);
        return AcceptAsync(http, [address]);
    }

    /// <summary>Responds with 202, because the command takes effect only after gossip converges.</summary>
    private static Task AcceptAsync(HttpContext http, IEnumerable<Address> addresses)
    {
        var response = new AkkaCommandResponse { Addresses = [.. addresses.Select(address => address.ToString())] };
        return HttpDoor.JsonAsync(http, StatusCodes.Status202Accepted, ApiJson.Serialize(response));
    }

    private static AkkaClusterResponse Describe(Cluster cluster)
    {
        var state = cluster.State;
        return new AkkaClusterResponse
        {
            Self = cluster.SelfAddress.ToString(),
            Leader = state.Leader?.ToString(),
            Members = [.. state.Members.Select(member => Describe(member, state.Unreachable.Contains(member)))],
        };
    }

    private static AkkaMemberInfo Describe(Member member, bool isUnreachable) => new()
    {
        Address = member.Address.ToString(),
        Roles = [.. member.Roles.Order(StringComparer.Ordinal)],
        Status = member.Status.ToString().ToLowerInvariant(),
        IsUnreachable = isUnreachable,
        AppVersion = member.AppVersion.ToString(),
    };

    /// <summary>Streams cluster events as newline-delimited JSON until the client disconnects or the node stops.</summary>
    private static async Task TailAsync(HttpContext http, Cluster cluster)
    {
        http.Response.ContentType = "application/x-ndjson";
        ReverseProxy.DisableBuffering(http.Response);
        if (HttpMethods.IsHead(http.Request.Method)) return;
        var events = Channel.CreateBounded<byte[]>(
            new BoundedChannelOptions(EventLimit) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });
        var tail = cluster.System.ActorOf(TailActor.Props(cluster, events.Writer));
        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            http.RequestAborted, http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        // Canceling a write resets the connection, so a write in progress gets time to finish.
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        using var grace = end.Token.Register(() => abort.CancelAfter(WriteGracePeriod));
        try
        {
            await http.Response.StartAsync(abort.Token).ConfigureAwait(false);
            await foreach (var line in events.Reader.ReadAllAsync(end.Token).ConfigureAwait(false))
            {
                await http.Response.Body.WriteAsync(line, abort.Token).ConfigureAwait(false);
                await http.Response.Body.WriteAsync("\n"u8.ToArray(), abort.Token).ConfigureAwait(false);
                await http.Response.Body.FlushAsync(abort.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The stream ends normally when the client disconnects or the node stops.
        }
        finally
        {
            cluster.System.Stop(tail);
        }
    }

    /// <summary>Turns the events that Akka.Cluster publishes into lines of JSON.</summary>
    private sealed class TailActor : ReceiveActor
    {
        private readonly Cluster _cluster;
        private readonly ChannelWriter<byte[]> _lines;

        public TailActor(Cluster cluster, ChannelWriter<byte[]> lines)
        {
            (_cluster, _lines) = (cluster, lines);
            Receive<ClusterEvent.UnreachableMember>(change => Publish(change.Member, true, "unreachable"));
            Receive<ClusterEvent.ReachableMember>(change => Publish(change.Member, false, "reachable"));
            Receive<ClusterEvent.IMemberEvent>(
                change => Publish(change.Member, _cluster.State.Unreachable.Contains(change.Member), NameOf(change)));
            Receive<ClusterEvent.LeaderChanged>(
                change => Publish(new AkkaEventInfo { Event = "leader", Address = change.Leader?.ToString() ?? "" }));
        }

        public static Props Props(Cluster cluster, ChannelWriter<byte[]> lines) =>
            Akka.Actor.Props.Create(() => new TailActor(cluster, lines));

        protected override void PreStart() => _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent), typeof(ClusterEvent.LeaderChanged));

        protected override void PostStop()
        {
            _cluster.Unsubscribe(Self);
            _lines.TryComplete();
        }

        /// <summary>The event's type name without the <c>Member</c> prefix, such as <c>up</c> or <c>removed</c>.</summary>
        private static string NameOf(ClusterEvent.IMemberEvent change) =>
            change.GetType().Name.Replace("Member", "", StringComparison.Ordinal).ToLower(CultureInfo.InvariantCulture);

        private void Publish(Member member, bool isUnreachable, string eventName)
        {
            var info = Describe(member, isUnreachable);
            Publish(new AkkaEventInfo
            {
                Event = eventName,
                Address = info.Address,
                Roles = info.Roles,
                Status = info.Status,
                IsUnreachable = info.IsUnreachable,
                AppVersion = info.AppVersion,
            });
        }

        private void Publish(AkkaEventInfo info) => _lines.TryWrite(ApiJson.Serialize(info));
    }
}
