using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A client that keeps a view of the watched keys, as an application would. If its node fails, it resumes at another one with its last
/// token.
/// </summary>
internal sealed class SimWatcher(Simulation simulation, string name, WatchKeys request)
{
    private Connection? _connection;

    /// <summary>The keys that a listing after a reset has not confirmed yet; null outside such a listing.</summary>
    private HashSet<string>? _unconfirmed;

    /// <summary>The last state of each key that the watch has reported; null for a deleted key.</summary>
    public Dictionary<string, Found?> View { get; } = [];

    public List<WatchEvent> Events { get; } = [];

    public WatchKeys Request => request;

    public string Token { get; set; } = "";

    public RequestFailure? Failure { get; private set; }

    public bool IsCaughtUp { get; private set; }

    /// <summary>The simulated time of the first <see cref="WatchCaughtUp"/>.</summary>
    public long? EstablishedAt { get; private set; }

    /// <summary>True if the view must contain every existing key, because the watch has included a listing.</summary>
    public bool IsComplete { get; private set; } = request.IncludesExisting;

    /// <summary>False once the watch has failed, or its node's process has ended.</summary>
    public bool IsConnected => _connection is { IsOpen: true } connection && connection.Node.Incarnation == connection.Incarnation;

    /// <summary>False for a client inside a node.</summary>
    public bool CanMove { get; set; } = true;

    /// <summary>Returns the time that the client takes for a batch, in microseconds.</summary>
    public Func<long> Delay { get; set; } = () => 100;

    /// <summary>Called before a key's event is applied, with the key and the new state.</summary>
    public Action<string, Found?> OnState { get; init; } = (_, _) => { };

    /// <summary>Called for a key that the listing after a reset did not include.</summary>
    public Action<string> OnUnlisted { get; init; } = _ => { };

    /// <summary>Called for each reset.</summary>
    public Action<WatchResetReason> OnReset { get; init; } = _ => { };

    /// <summary>The values in the view, as text.</summary>
    public Dictionary<string, string> Values =>
        View.Where(entry => entry.Value is not null).ToDictionary(entry => entry.Key, entry => TextOf(entry.Value));

    public static string TextOf(Found? row) => row is null
        ? "(none)"
        : string.Join('|', row.Versions.Select(version => version.IsDeleted ? "-" : Encoding.UTF8.GetString(version.Value.Span)));

    public bool Matches(string key) => request.IsPrefix
        ? key.StartsWith(Encoding.UTF8.GetString(request.Key.Span), StringComparison.Ordinal) && request.Part.Contains(Encoding.UTF8.GetBytes(key))
        : key == Encoding.UTF8.GetString(request.Key.Span);

    public void Connect(SimNode node)
    {
        Disconnect();
        if (!node.IsUp) return;
        simulation.Trace.Add($"{this} connects to {node}{(Token.Length > 0 ? " with a token" : "")}");
        var connection = _connection = new Connection(this, node);
        Failure = null;
        var resumed = request with { ResumeToken = Token };
        node.Later(100, () => node.Watches!.Step(hub => (connection.Watcher = hub.Open(resumed, connection))?.Read()));
    }

    public void Disconnect()
    {
        if (_connection is not { } connection) return;
        (_connection, IsCaughtUp) = (null, false);
        connection.Later(200, (hub, watcher) => hub.Close(watcher));
    }

    public override string ToString() => name;

    private void OnBatch(Connection connection, WatchBatch batch)
    {
        if (connection != _connection) return;
        foreach (var next in batch.Events) Apply(next);
        Token = batch.ResumeToken;
        connection.Later(Delay(), (_, watcher) => watcher.Read());
    }

    private void Apply(WatchEvent next)
    {
        Events.Add(next);
        switch (next)
        {
            case WatchReset reset:
                simulation.Trace.Add($"{this} is reset: {reset.Reason}");
                simulation.Checker.Cover($"reset: {reset.Reason}");
                OnReset(reset.Reason);
                (_unconfirmed, IsCaughtUp, IsComplete) = ([.. View.Keys], false, true);
                break;
            case WatchCaughtUp:
                simulation.Trace.Add($"{this} has caught up");
                if (_unconfirmed is null && EstablishedAt is not null) simulation.Checker.Cover("resumed without a reset");
                foreach (var key in (_unconfirmed ?? []).Where(key => View[key] is not null))
                {
                    OnUnlisted(key);
                    View[key] = null;
                }

                (_unconfirmed, IsCaughtUp) = (null, true);
                EstablishedAt ??= simulation.Events.Now;
                break;
            case KeyChanged changed:
                Set(changed.Key, changed.Row);
                break;
            case KeyDeleted deleted:
                Set(deleted.Key, null);
                break;
        }
    }

    private void Set(ReadOnlyMemory<byte> bytes, Found? row)
    {
        var key = Encoding.UTF8.GetString(bytes.Span);
        if (simulation.Trace.IsOn) simulation.Trace.Add($"{this} sees {key} = {TextOf(row)} {row?.Version}");
        if (!Matches(key)) throw new SimulationFault($"{this} received {key}, which it does not watch.");
        OnState(key, row);
        View[key] = row;
        _unconfirmed?.Remove(key);
    }

    private sealed class Connection(SimWatcher client, SimNode node) : IWatchConsumer
    {
        public SimNode Node => node;

        public int Incarnation { get; } = node.Incarnation;

        public Watcher? Watcher { get; set; }

        public bool IsOpen { get; private set; } = true;

        public bool CanMove => client.CanMove;

        public void Later(long microseconds, Action<WatchHub, Watcher> step)
        {
            if (node.Incarnation != Incarnation) return;
            node.Later(microseconds, () => node.Watches!.Step(hub =>
            {
                if (Watcher is not null) step(hub, Watcher);
            }));
        }

        public void OnBatch(WatchBatch batch) => node.Simulation.Events.After(100, () => client.OnBatch(this, batch));

        public void OnFailure(RequestFailure failure)
        {
            IsOpen = false;
            if (client._connection == this) client.Failure = failure;
        }
    }
}
