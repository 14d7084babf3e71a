using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A response's tokens, and the values that its receiver has seen: those that it read, or the one that it wrote.</summary>
internal sealed record Receipt(ReadOnlyMemory<byte> Context, string ETag, string Version, IReadOnlyList<string> Values);

/// <summary>
/// Checks that a write replaces only what its writer has seen. Unlike the <see cref="Checker"/>, it knows nothing of dots, vectors or
/// replicas' records: only what clients send, what they receive, and when. It never opens a token.
/// </summary>
/// <remarks>
/// <para>No read returns a rejected value. Every acknowledged value must be in its key's final read, unless some other write was entitled
/// to replace it:</para>
/// <list type="bullet">
/// <item>A write with a context, an ETag or a version may replace the values in the response that it took the token from.</item>
/// <item>A write without a token may replace every write that began before it was acknowledged.</item>
/// </list>
/// <para>Unless a majority of the owners acknowledged both writes, only time orders them. The second rule then has the limits that the
/// manual states (<see cref="LimitThatApplies"/>), and the run counts how often each one was needed.</para>
/// </remarks>
internal sealed class ClientOracle(Simulation simulation, bool haveSteadyClocks)
{
    private readonly Dictionary<ClientWrite, Operation> _writes = [];

    /// <summary>A client sends a write for the first time.</summary>
    /// <param name="call">The write.</param>
    /// <param name="context">The response whose context it carries, even if that context is empty; null for none.</param>
    /// <param name="condition">The response whose ETag or version it requires; null for none.</param>
    public void Began(Call call, Receipt? context, Receipt? condition) => _writes.Add(
        call.Write!, new Operation(call.Key, (WriteRequest)call.Request, call.Write!, simulation.Events.Now, context, condition));

    /// <summary>A client receives a response. Returns its tokens, or null for a failure.</summary>
    public Receipt? Received(Call call, ClientReply reply)
    {
        switch (reply)
        {
            case Found found:
                CheckNoneWasRejected(call.Key, ValuesOf(found));
                return new Receipt(found.Context, found.ETag, found.Version, ValuesOf(found));
            case NotFound none:
                return new Receipt(none.Context, "", "", []);
            case WriteDone done:
                var owners = simulation.OwnersOf(call.Key);
                _writes[call.Write!].AcknowledgedAt = simulation.Events.Now;
                _writes[call.Write!].HasMajority = 2 * owners.Count(owner => done.Replicas.Contains(owner.Name)) > owners.Count;
                return new Receipt(done.Context, done.ETag, done.Version, call.Write!.Value is { } value ? [value] : []);
            default:
                if (call.Request is WriteRequest { WriteId: null or { IsRetry: false } }) _writes[call.Write!].IsRejected = true;
                return null;
        }
    }

    /// <summary>A client stops waiting for a node that has not responded.</summary>
    public void Abandoned(Call call)
    {
        if (call.Write is { } write) _writes[write].WasAbandoned = true;
    }

    /// <summary>Checks a read of all replicas after they have converged.</summary>
    public void CheckFinalRead(string key, ClientReply reply)
    {
        var shown = reply is Found found ? ValuesOf(found) : [];
        CheckNoneWasRejected(key, shown);
        var writes = _writes.Values.Where(write => write.Key == key && !write.IsRejected).ToList();
        foreach (var put in writes.Where(write => write is { Request: Put { TimeToLive: null }, AcknowledgedAt: < long.MaxValue }))
        {
            if (shown.Contains(put.Write.Value!)) simulation.Checker.Cover("value kept");
            else if (writes.Exists(other => MayReplace(other, put))) simulation.Checker.Cover("value replaced");
            else if (writes.Select(other => LimitThatApplies(other, put)).OfType<string>().FirstOrDefault() is { } limit)
                simulation.Checker.Cover($"value replaced without a majority: {limit}");
            else throw new SimulationFault($"{key} lost '{put.Write}', which no writer had seen. It holds: {string.Join(", ", shown)}.");
        }
    }

    private static List<string> ValuesOf(Found found) =>
        [.. found.Versions.Where(version => !version.IsDeleted).Select(version => Encoding.UTF8.GetString(version.Value.Span))];

    private void CheckNoneWasRejected(string key, List<string> values)
    {
        if (_writes.Values.FirstOrDefault(write => write.IsRejected && values.Contains(write.Write.Value!)) is { } rejected)
            throw new SimulationFault($"{key} holds '{rejected.Write}', which was rejected.");
    }

    private bool MayReplace(Operation write, Operation put) => write != put && (IsBlind(write)
        ? put.BeganAt < write.AcknowledgedAt
        : (write.Context ?? write.Condition)?.Values.Contains(put.Write.Value) == true);

    /// <summary>Why a write may have replaced a put that began after it was acknowledged; null if it may not.</summary>
    private string? LimitThatApplies(Operation write, Operation put) =>
        write == put || !IsBlind(write) || (write.HasMajority && put.HasMajority) ? null
        : simulation.PolicyOf(write.Key) == ConflictPolicy.LastWriteWins ? "timestamps decide"
        : write.WasAbandoned ? "the client abandoned an attempt"
        : !haveSteadyClocks ? "clocks jump"
        : null;

    /// <summary>True if the client asks to replace whatever the key holds.</summary>
    private bool IsBlind(Operation write) => simulation.PolicyOf(write.Key) switch
    {
        ConflictPolicy.LastWriteWins => true,
        _ when write.Context is not null => false,
        ConflictPolicy.KeepConcurrent when write.Request is Put { Condition.Kind: WriteConditionKind.None } => false,
        _ => write.Request.Condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists,
    };

    private sealed class Operation(string key, WriteRequest request, ClientWrite write, long beganAt, Receipt? context, Receipt? condition)
    {
        public string Key => key;

        public WriteRequest Request => request;

        public ClientWrite Write => write;

        public long BeganAt => beganAt;

        public Receipt? Context => context;

        public Receipt? Condition => condition;

        /// <summary>The maximum while the outcome is unknown, because the write can then take effect at any time.</summary>
        public long AcknowledgedAt { get; set; } = long.MaxValue;

        /// <summary>True if the response names a majority of the key's owners.</summary>
        public bool HasMajority { get; set; }

        /// <summary>True if the client gave up on a node. Like an HTTP request, that attempt does not show its age.</summary>
        public bool WasAbandoned { get; set; }

        /// <summary>True if the only attempt was told that it wrote nothing.</summary>
        public bool IsRejected { get; set; }
    }
}
