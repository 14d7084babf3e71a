using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Several clients read one key and write it on the condition that it is unchanged. At most one may succeed from each state.</summary>
/// <param name="simulation">The run.</param>
/// <param name="key">The key.</param>
/// <param name="isCalm">True if nothing fails, so that every write must succeed or fail its condition, and leave no sibling.</param>
internal sealed class ContendedKey(Simulation simulation, string key, bool isCalm)
{
    private const int WritesPerClient = 4;

    /// <summary>True if all writers use a local level, so that each data center has its own winner.</summary>
    private readonly bool _isLocal = !isCalm && simulation.Chance.Of(0.25);

    /// <summary>True if the key can be missing more than once.</summary>
    private readonly bool _hasDeletes = simulation.Chance.Of(0.3);

    private readonly Dictionary<(string ETag, string DataCenter), string> _winners = [];
    private readonly HashSet<string> _rejected = [];
    private int _running;
    private int _writes;

    public bool IsDone => _running == 0;

    private Chance Chance => simulation.Chance;

    public void Start()
    {
        _running = Chance.Between(2, 4);
        for (var client = 0; client < _running; client++) Read(new RetryingClient(simulation), WritesPerClient);
    }

    public void CheckFinalRead(Func<string, ClientReply> read) => Check(read(key));

    private void Read(RetryingClient client, int left)
    {
        if (left == 0)
        {
            _running--;
            return;
        }

        simulation.Events.After(Chance.Between(0, Chance.OneOf([500, 5_000, 100_000])), () => client.Send(new Get(key), read =>
        {
            Check(read);
            if (read is RequestFailure) Read(client, left - 1);
            else Write(client, read as Found, () => Read(client, left - 1));
        }));
    }

    private void Write(RetryingClient client, Found? read, Action then)
    {
        var value = $"{key} write {++_writes}";
        WriteRequest write = read is not null && _hasDeletes && Chance.Of(0.4) ? new Delete(key) : new Put(key, value);
        write = write with
        {
            WriteId = client.NextId(),
            W = Level(),
            Condition = ConditionOf(read),
            Context = read is not null && Chance.Of(0.5) ? read.Context : default,
        };
        client.Write(write, reply =>
        {
            OnResponse(reply, value, (read?.ETag ?? "", _isLocal ? client.DataCenter : ""));
            then();
        });
    }

    private void OnResponse(ClientReply reply, string value, (string ETag, string DataCenter) state)
    {
        if (reply is WriteDone)
        {
            simulation.Checker.Cover(_isLocal ? "local condition succeeded" : "condition succeeded");
            var mayRecur = _hasDeletes && state.ETag.Length == 0;
            if (!mayRecur && !_winners.TryAdd(state, value))
                throw new SimulationFault($"A condition succeeded twice: '{_winners[state]}' and '{value}' both started from {state}.");
            return;
        }

        if (reply is not RequestTimeout) _rejected.Add(value);
        var hasRival = reply is RequestTimeout { CauseCode: CauseCode.ConcurrentWrite };
        simulation.Checker.Cover(hasRival ? "condition met a rival" : $"conditional write: {reply.GetType().Name}");
        if (isCalm && reply is not (PreconditionFailed or VersionMismatch))
            throw new SimulationFault($"'{value}' got {Trace.Short(reply)} in a healthy cluster.");
    }

    private void Check(ClientReply read)
    {
        if (RetryingClient.ValuesOf(read).Find(_rejected.Contains) is { } rejected)
            throw new SimulationFault($"{key} holds '{rejected}', which was rejected.");
        if (isCalm && read is Found { Versions.Length: > 1 }) throw new SimulationFault($"{key} has siblings in a healthy cluster.");
    }

    private WriteCondition ConditionOf(Found? read)
    {
        if (read is null) return new WriteCondition(WriteConditionKind.DoesNotExist);
        return Chance.Of(0.7) ? new(WriteConditionKind.ETagIs, read.ETag) : new(WriteConditionKind.VersionIs, read.Version);
    }

    private Consistency Level() => _isLocal
        ? Chance.OneOf([Consistency.LocalQuorum, Consistency.One])
        : Chance.OneOf([Consistency.Default, Consistency.Default, Consistency.Default, Consistency.Quorum, Consistency.EachQuorum]);
}
