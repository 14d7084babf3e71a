// Compiled only with -p:WithPetabridgeCmd=true. Petabridge.Cmd is closed source, so use only what its public samples show.
using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaKv.Protocol;
using Petabridge.Cmd;
using Petabridge.Cmd.Cluster;
using Petabridge.Cmd.Cluster.Sharding;
using Petabridge.Cmd.Host;

namespace AkkaKv.Node;

/// <summary>Hosts Petabridge.Cmd with its cluster and sharding palettes and the node's <c>kv</c> palette.</summary>
/// <remarks>
/// pbm has no login, so by default the host starts only once the ring shows that logins are not enforced, and stops when they are.
/// </remarks>
internal static class PbmHosting
{
    /// <summary>pbm does not authenticate its clients, so no setting can make it listen on another address.</summary>
    private const string Loopback = "127.0.0.1";

    /// <summary>The parent of all connections, as <c>pbm actor hierarchy</c> shows. No sample shows a method that stops it.</summary>
    private const string HostPath = "/user/petabridge.cmd";

    private static readonly TimeSpan HostLimit = TimeSpan.FromSeconds(10);

    public static void Add(AkkaConfigurationBuilder builder, NodeParts node) => builder
        .AddHocon($"petabridge.cmd.host = \"{Loopback}\"", HoconAddMode.Prepend)
        .AddStartup((system, registry) =>
        {
            if (node.Context.Settings.Security.AllowsPbm) Start(system, node);
            else _ = ServeUntilEnforcedAsync(system, node);
        });

    private static void Start(ActorSystem system, NodeParts node)
    {
        var host = PetabridgeCmd.Get(system);
        host.RegisterCommandPalette(ClusterCommands.Instance);
        host.RegisterCommandPalette(ClusterShardingCommands.Instance);
        host.RegisterCommandPalette(new KvPalette(node));
        host.Start();
    }

    private static async Task ServeUntilEnforcedAsync(ActorSystem system, NodeParts node)
    {
        var access = node.Context.Access;
        if (!access.WhenKnown.IsCompleted) system.Log.Info("Petabridge.Cmd is not served until the node has a ring");
        if (!await CompletesBeforeTerminationAsync(access.WhenKnown, system).ConfigureAwait(false)) return;
        if (!access.WhenEnforced.IsCompleted)
        {
            var host = await TryStartAsync(system, node).ConfigureAwait(false);
            if (!await CompletesBeforeTerminationAsync(access.WhenEnforced, system).ConfigureAwait(false)) return;
            if (host is null)
            {
                node.Lifecycle.Refuse(
                    "Logins are now enforced, but Petabridge.Cmd cannot be stopped. Restart the node.", canStartAgain: true);
                return;
            }

            system.Stop(host);
            await host.WatchAsync().ConfigureAwait(false);
        }

        system.Log.Warning(
            "Petabridge.Cmd is not served, because it would bypass the enforced logins. "
            + "To let every local process use it, set akkakv.security.allow-pbm = on");
    }

    /// <summary>Returns the host's actor, or null if it was not found. The host may be listening even then.</summary>
    private static async Task<IActorRef?> TryStartAsync(ActorSystem system, NodeParts node)
    {
        try
        {
            Start(system, node);
            return await system.ActorSelection(HostPath).ResolveOne(HostLimit).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            system.Log.Error(failure, "Petabridge.Cmd did not start correctly");
            return null;
        }
    }

    private static async Task<bool> CompletesBeforeTerminationAsync(Task task, ActorSystem system) =>
        await Task.WhenAny(system.WhenTerminated, task).ConfigureAwait(false) == task;

    private sealed class KvPalette(NodeParts node) : CommandPaletteHandler(Commands)
    {
        public static readonly CommandDefinition Get = WithKey("get", "Read a value.").Build();

        public static readonly CommandDefinition Put = WithKey("put", "Store a value.")
            .WithArgument(value => value.WithName("value").WithDescription("The value, as text.").IsMandatory(true).WithSwitch("-v"))
            .Build();

        public static readonly CommandDefinition Update = WithKey("update", "Change a counter, set or map.")
            .WithArgument(change => change.WithName("value").WithDescription("""The change as JSON, such as {"counter":{"add":1}}.""")
                .IsMandatory(true).WithSwitch("-v"))
            .Build();

        public static readonly CommandDefinition Delete = WithKey("delete", "Remove a value.").Build();

        public static readonly CommandDefinition Explain = WithKey("explain", "Show a key's replicas and the version on each.").Build();

        public static readonly CommandDefinition Ring = Plain("ring", "List the ring's members.");

        public static readonly CommandDefinition Hints = Plain("hints", "Show this node's pending hints.");

        public static readonly CommandDefinition Repair = Plain("repair", "Show this node's anti-entropy status.");

        public static readonly CommandDefinition Compact = Plain("compact", "Start a purge and compaction on all nodes.");

        public static readonly CommandDefinition Compaction = Plain("compaction", "Show the progress of the latest 'compact'.");

        public static CommandPalette Commands { get; } =
            new("kv", [Get, Put, Update, Delete, Explain, Ring, Hints, Repair, Compact, Compaction]);

        public override Props HandlerProps { get; } = Props.Create(() => new KvHandlerActor(node));

        private static CommandDefinitionBuilder WithKey(string name, string description) => new CommandDefinitionBuilder()
            .WithName(name).WithDescription(description)
            .WithArgument(key => key.WithName("key").WithDescription("The key, as text.").IsMandatory(true).WithSwitch("-k"));

        private static CommandDefinition Plain(string name, string description) =>
            new CommandDefinitionBuilder().WithName(name).WithDescription(description).Build();
    }

    /// <summary>Handles commands from one pbm client. Each client has its own actor.</summary>
    private sealed class KvHandlerActor : CommandHandlerActor
    {
        private static readonly TimeSpan ReplicaLimit = TimeSpan.FromSeconds(2);

        private readonly NodeParts _node;

        public KvHandlerActor(NodeParts node)
            : base(KvPalette.Commands)
        {
            _node = node;
            Process(KvPalette.Get.Name, (_, arguments) => Respond(() => AskAsync(new Get(Key(arguments.ArgumentValues("key"))))));
            Process(KvPalette.Put.Name, (_, arguments) =>
                Respond(() => AskAsync(new Put(Key(arguments.ArgumentValues("key")), Value(arguments.ArgumentValues("value"))))));
            Process(KvPalette.Update.Name, (_, arguments) => Respond(
                () => AskAsync(UpdateParser.Parse(Key(arguments.ArgumentValues("key")), Value(arguments.ArgumentValues("value"))))));
            Process(KvPalette.Delete.Name, (_, arguments) => Respond(() => AskAsync(new Delete(Key(arguments.ArgumentValues("key"))))));
            Process(KvPalette.Explain.Name, (_, arguments) => Respond(() => ExplainAsync(Key(arguments.ArgumentValues("key")))));
            Process(KvPalette.Ring.Name, (_, _) => Respond(() => Task.FromResult(Members())));
            Process(KvPalette.Hints.Name, (_, _) => Respond(() => Task.FromResult(PendingHints())));
            Process(KvPalette.Repair.Name, (_, _) => Respond(() => Task.FromResult(RepairStatus())));
            Process(KvPalette.Compact.Name, (_, _) => Respond(() => CompactionAsync(start: true)));
            Process(KvPalette.Compaction.Name, (_, _) => Respond(() => CompactionAsync(start: false)));
        }

        private static ReadOnlyMemory<byte> Key(IEnumerable<string> values) => UnicodeText.ToUtf8(values.Single(), "key");

        private static ReadOnlyMemory<byte> Value(IEnumerable<string> values) => UnicodeText.ToUtf8(values.Single(), "value");

        private async Task<IEnumerable<string>> AskAsync(ClientRequest request) =>
            await _node.Traffic.Router.AskAsync(request, _node.Context.Settings.RequestTimeout).ConfigureAwait(false) switch
            {
                Found found => found.Versions.Select(version => $"{version.Version} {Encoding.UTF8.GetString(version.Value.Span)}"),
                Updated updated => [$"{updated.Version} {Encoding.UTF8.GetString(updated.Value.Span)}"],
                WriteDone done => [done.Version],
                NotFound => ["not found"],
                RequestFailure failure => throw new InvalidOperationException(failure.Message),
                var other => [other.ToString()],
            };

        private async Task<IEnumerable<string>> ExplainAsync(ReadOnlyMemory<byte> key)
        {
            if (_node.Lifecycle.ActiveRing is not { } ring)
                throw new InvalidOperationException($"no ring yet: waiting for {_node.Lifecycle.WaitingFor}");
            var explained = await _node.Explainer.ExplainAsync(ring, key, ReplicaLimit).ConfigureAwait(false);
            return explained.Replicas.Select(replica =>
                $"{replica.Member.Name} | {(replica.IsOwner ? "owner" : "fallback")} | {Held(ring, replica.Reply)}"
                + DataCenterColumn(ring, replica.Member));
        }

        private static string DataCenterColumn(Ring ring, RingMember member) =>
            DataCenterLabel.Of(ring.Document, member) is { } dataCenter ? $" | {dataCenter}" : "";

        private static string Held(Ring ring, ReplicaReply? reply) => reply switch
        {
            ReplicaRecord { Record.IsEmpty: true } => "nothing",
            ReplicaRecord held => Presenter.VersionOf(ring, RecordCodec.Decode(held.Record)),
            ReplicaRefusal refusal => refusal.Detail,
            _ => "no response",
        };

        private IEnumerable<string> Members() => _node.Context.Ring is { } ring
            ? ring.Members.Select(member => Text($"{member.Name} | {ring.PartitionsOf(member.ReplicaId)} partitions | ")
                + (_node.Peers.IsReachable(member.ReplicaId) ? "up" : "unreachable") + DataCenterColumn(ring, member))
            : throw new InvalidOperationException($"no ring yet: waiting for {_node.Lifecycle.WaitingFor}");

        private IEnumerable<string> PendingHints() => _node.Disk.Hints.Totals is { Count: > 0 } totals
            ? totals.Select(held => Text(
                $"{_node.Context.NameOf(held.Target)} | {held.Hints} hints | {held.Bytes} bytes | {held.Ranges} ranges"))
            : ["no pending hints"];

        private IEnumerable<string> RepairStatus()
        {
            var repairs = _node.Repairs;
            return
            [
                Text($"every partition was compared within {repairs.OldestSeconds:0} s; ")
                    + Text($"{repairs.Exchanges} comparisons, {repairs.Totals.Differences} differences"),
            ];
        }

        private async Task<IEnumerable<string>> CompactionAsync(bool start)
        {
            if (_node is not { Reclaim.Compaction: var compaction, Lifecycle.ActiveRing: { } ring })
                throw new InvalidOperationException($"no ring yet: waiting for {_node.Lifecycle.WaitingFor}");
            var progress = await (start ? compaction.StartAsync(ring) : compaction.GatherAsync(ring)).ConfigureAwait(false);
            return progress.Members.Select(member =>
                Text($"{member.Name} | {member.State} | {member.Removed} keys purged | {member.TableBytes} bytes")
                + ((member.Error ?? member.BlockedBy) is { } problem ? $" | {problem}" : ""));
        }

        private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

        /// <summary>
        /// Sends the output lines or an error. Either way, the last response is marked final, because pbm waits for that.
        /// </summary>
        private void Respond(Func<Task<IEnumerable<string>>> ask)
        {
            _ = RespondAsync(Sender);

            async Task RespondAsync(IActorRef client)
            {
                try
                {
                    foreach (var line in await ask().ConfigureAwait(false)) client.Tell(new CommandResponse(line, false));
                    client.Tell(CommandResponse.Empty);
                }
                catch (Exception e)
                {
                    client.Tell(new ErroredCommandResponse(e.Message));
                }
            }
        }
    }
}
