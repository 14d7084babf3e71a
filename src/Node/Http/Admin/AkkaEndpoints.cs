using System.Globalization;
using System.Text.Json;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Routes for the Akka cluster that connects the nodes, for operators and scripts that know <c>pbm cluster</c>. They show its members, change its
/// membership and stream its events (docs/http-admin.md). None of them moves data, because the ring alone says which node owns what.
/// </summary>
internal static class AkkaEndpoints
{
    private const int EventLimit = 1_000;

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/akka", http => WithCluster(http, cluster => HttpDoor.JsonAsync(
            http, StatusCodes.Status200OK, KvJson.Object(json => Write(json, cluster)))));
        routes.MapGet("/cluster/akka/events", http => WithCluster(http, cluster => TailAsync(http, cluster)));
        routes.MapPost("/cluster/akka:join", http => Order(http, (cluster, address) => cluster.Join(address)));
        routes.MapPost("/cluster/akka:leave", http => Order(http, (cluster, address) => cluster.Leave(address)));
        routes.MapPost("/cluster/akka:down", http => Order(http, (cluster, address) => cluster.Down(address)));
        routes.MapPost("/cluster/akka:down-unreachable", http => WithCluster(http, cluster =>
        {
            var unreachable = cluster.State.Unreachable.Select(member => member.Address).ToList();
            foreach (var address in unreachable) cluster.Down(address);
            return AcceptAsync(http, unreachable);
        }));
    }

    private static Task WithCluster(HttpContext http, Func<Cluster, Task> handler) => HttpDoor.GuardAsync(http, () =>
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        return node.Administration.System is { } system && !system.WhenTerminated.IsCompleted
            ? handler(Cluster.Get(system))
            : HttpDoor.FailAsync(http, new NotReady("its actor system is being restarted"));
    });

    private static Task Order(HttpContext http, Action<Cluster, Address> order) => WithCluster(http, cluster =>
    {
        var text = http.Request.Query["address"].ToString();
        Address address;
        try
        {
            address = text.Length == 0 ? cluster.SelfAddress : Address.Parse(text);
        }
        catch (Exception e) when (e is UriFormatException or ArgumentException)
        {
            throw new BadHttpInput($"'{text}' is not an address; an address is like {cluster.SelfAddress}.");
        }

        if (address.Host is null || address.Port is null) throw new BadHttpInput($"'{text}' has no host and port; an address is like {cluster.SelfAddress}.");
        order(cluster, address);
        return AcceptAsync(http, [address]);
    });

    /// <summary>Answers 202: the Akka cluster has received the command, and has yet to agree on it by gossip.</summary>
    private static Task AcceptAsync(HttpContext http, IEnumerable<Address> addresses) => HttpDoor.JsonAsync(
        http, StatusCodes.Status202Accepted, KvJson.Object(json =>
        {
            json.WriteStartArray("addresses");
            foreach (var address in addresses) json.WriteStringValue(address.ToString());
            json.WriteEndArray();
        }));

    private static void Write(Utf8JsonWriter json, Cluster cluster)
    {
        var state = cluster.State;
        json.WriteString("self", cluster.SelfAddress.ToString());
        if (state.Leader is not null) json.WriteString("leader", state.Leader.ToString());
        json.WriteStartArray("members");
        foreach (var member in state.Members) Write(json, member, state.Unreachable.Contains(member), "");
        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, Member member, bool isUnreachable, string eventName)
    {
        json.WriteStartObject();
        WriteFields(json, member, isUnreachable, eventName);
        json.WriteEndObject();
    }

    private static void WriteFields(Utf8JsonWriter json, Member member, bool isUnreachable, string eventName)
    {
        if (eventName.Length > 0) json.WriteString("event", eventName);
        json.WriteString("address", member.Address.ToString());
        json.WriteStartArray("roles");
        foreach (var role in member.Roles.Order(StringComparer.Ordinal)) json.WriteStringValue(role);
        json.WriteEndArray();
        json.WriteString("status", member.Status.ToString().ToLowerInvariant());
        json.WriteBoolean("isUnreachable", isUnreachable);
        json.WriteString("appVersion", member.AppVersion.ToString());
    }

    /// <summary>Streams the cluster's events, one JSON object a line, until the client disconnects or the node stops.</summary>
    private static async Task TailAsync(HttpContext http, Cluster cluster)
    {
        http.Response.ContentType = "application/x-ndjson";
        ReverseProxy.DisableBuffering(http.Response);
        if (HttpMethods.IsHead(http.Request.Method)) return;
        var events = Channel.CreateBounded<byte[]>(new BoundedChannelOptions(EventLimit) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });
        var tail = cluster.System.ActorOf(TailActor.Props(cluster, events.Writer));
        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            http.RequestAborted, http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        try
        {
            await http.Response.StartAsync(end.Token).ConfigureAwait(false);
            await foreach (var line in events.Reader.ReadAllAsync(end.Token).ConfigureAwait(false))
            {
                await http.Response.Body.WriteAsync(line, end.Token).ConfigureAwait(false);
                await http.Response.Body.WriteAsync("\n"u8.ToArray(), end.Token).ConfigureAwait(false);
                await http.Response.Body.FlushAsync(end.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The client has disconnected, or the node stops. This is how a stream ends.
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
            Receive<ClusterEvent.UnreachableMember>(happened => Tell(happened.Member, true, "unreachable"));
            Receive<ClusterEvent.ReachableMember>(happened => Tell(happened.Member, false, "reachable"));
            Receive<ClusterEvent.IMemberEvent>(happened => Tell(happened.Member, _cluster.State.Unreachable.Contains(happened.Member), NameOf(happened)));
            Receive<ClusterEvent.LeaderChanged>(changed => _lines.TryWrite(KvJson.Object(json =>
            {
                json.WriteString("event", "leader");
                json.WriteString("address", changed.Leader?.ToString() ?? "");
            })));
        }

        public static Props Props(Cluster cluster, ChannelWriter<byte[]> lines) => Akka.Actor.Props.Create(() => new TailActor(cluster, lines));

        protected override void PreStart() => _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent), typeof(ClusterEvent.LeaderChanged));

        protected override void PostStop()
        {
            _cluster.Unsubscribe(Self);
            _lines.TryComplete();
        }

        /// <summary>The name of the event's type without its prefix <c>Member</c>, such as <c>up</c> or <c>removed</c>.</summary>
        private static string NameOf(ClusterEvent.IMemberEvent happened) =>
            happened.GetType().Name.Replace("Member", "", StringComparison.Ordinal).ToLower(CultureInfo.InvariantCulture);

        private void Tell(Member member, bool isUnreachable, string eventName) =>
            _lines.TryWrite(KvJson.Object(json => WriteFields(json, member, isUnreachable, eventName)));
    }
}
