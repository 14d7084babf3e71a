using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Checks the history of a key that alternates between ordinary and strong. Clients read it, put distinct values, and retry puts.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>A strong read shows each write acknowledged before it, or one that may have replaced that write. So do the final reads.</item>
/// <item>Revisions follow real time across all rule changes, and each identifies one value, so strong responses are linearizable.</item>
/// <item>A strong key applies a retried write at most once, and returns its original result.</item>
/// </list>
/// </remarks>
internal sealed class RuleHistory
{
    private readonly List<RegisterOperation> _operations = [];
    private readonly HashSet<RegisterOperation> _finalReads = [];

    /// <summary>The periods in which the key was ordinary again, in microseconds.</summary>
    private readonly List<(long From, long Until)> _ordinary = [];

    public IReadOnlyList<RegisterOperation> Operations => _operations;

    /// <summary>The number of responses from the key while it was strong.</summary>
    public int Strong => _operations.Count(IsStrong);

    /// <summary>The first violation; null if there is none.</summary>
    public string? Fault => _operations.Where(operation => IsStrong(operation) || _finalReads.Contains(operation))
        .Select(operation => LostBy(operation) ?? RetryFault(operation) ?? RevisionFault(operation))
        .FirstOrDefault(fault => fault is not null);

    public void BecameOrdinary(long now) => _ordinary.Add((now, long.MaxValue));

    public void BecameStrong(long now)
    {
        if (_ordinary.Count > 0) _ordinary[^1] = (_ordinary[^1].From, now);
    }

    /// <summary>Records a request. A retry counts as invoked when its first attempt was.</summary>
    /// <param name="request">A put or get.</param>
    /// <param name="now">Microseconds.</param>
    /// <param name="isFinal">True for a read of all owners after the faults have ended.</param>
    public RegisterOperation Begin(ClientRequest request, long now, bool isFinal)
    {
        var operation = new RegisterOperation(request, FirstAttemptOf(request)?.Invoked ?? now);
        _operations.Add(operation);
        if (isFinal && request is Get) _finalReads.Add(operation);
        return operation;
    }

    /// <summary>Records a response.</summary>
    public void End(RegisterOperation operation, ClientReply reply, long now)
    {
        if (reply is RequestFailure and not RequestTimeout) _operations.Remove(operation);
        else if (reply is not RequestTimeout) operation.Told(reply, now);
    }

    private static bool IsStrong(RegisterOperation operation) => RevisionOf(operation) is not null;

    /// <summary>The version of a strong key is a number; that of an ordinary key is a vector.</summary>
    private static ulong? RevisionOf(RegisterOperation operation) =>
        ((operation.Reply as Found)?.Version ?? (operation.Reply as Written)?.Version) is { } version && version.All(char.IsAsciiDigit)
            ? Register.RevisionOf(version)
            : null;

    private static IEnumerable<string> ValuesOf(RegisterOperation operation) => operation switch
    {
        { Request: Put put } => [Encoding.UTF8.GetString(put.Value.Span)],
        { Reply: Found found } => ScriptedCluster.ValuesOf(found),
        _ => [],
    };

    private static string Describe(RegisterOperation operation) =>
        $"{operation.Request.GetType().Name} '{string.Join(',', ValuesOf(operation))}' "
        + $"(revision {RevisionOf(operation)}, {operation.Invoked / 1000} to {operation.Answered / 1000} ms)";

    private RegisterOperation? FirstAttemptOf(ClientRequest request) =>
        request is Put put ? _operations.Find(first => first.Request is Put other && other.Value.Span.SequenceEqual(put.Value.Span)) : null;

    private string? LostBy(RegisterOperation read)
    {
        if (read.Request is not Get || read.Reply is null) return null;
        var shown = ValuesOf(read).ToHashSet();
        var writers = _operations.FindAll(write => write.Request is Put && shown.Overlaps(ValuesOf(write)));
        var lost = _operations.Find(write => write.Reply is Written && write.Answered < read.Invoked && !MayMiss(read, write)
            && !writers.Exists(other => other.Answered > write.Invoked));
        return lost is null ? null : $"Lost write: {Describe(read)} misses {Describe(lost)}.";
    }

    /// <summary>Nodes that still treat the key as strong may miss an ordinary write that has reached only a minority.</summary>
    private bool MayMiss(RegisterOperation read, RegisterOperation write) =>
        !_finalReads.Contains(read) && !IsStrong(write) && ((Put)write.Request).W != Consistency.Quorum
        && _ordinary.Exists(period => write.Answered > period.From && read.Invoked < period.Until);

    private string? RetryFault(RegisterOperation retry)
    {
        if (retry.Reply is not Written again || FirstAttemptOf(retry.Request) is not { Reply: Written original } first) return null;
        // A value from before the key became strong has a hash as its ETag.
        if (again.ETag != Register.ETagOf(RevisionOf(retry)!.Value)) return null;
        if (again.Version != original.Version) return $"Applied twice: {Describe(first)} and {Describe(retry)}.";
        return again.Context.Span.SequenceEqual(original.Context.Span) ? null : $"Wrong context: {Describe(retry)}.";
    }

    private string? RevisionFault(RegisterOperation later)
    {
        if (RevisionOf(later) is not { } revision) return null;
        foreach (var earlier in _operations.Where(earlier => earlier.Answered <= later.Answered))
        {
            if (RevisionOf(earlier) is not { } previous) continue;
            var isSameValue = ValuesOf(earlier).SequenceEqual(ValuesOf(later));
            var spansChange =
                _ordinary.Exists(period => Math.Min(earlier.Invoked, later.Invoked) < period.Until && period.From < later.Answered);
            var fault = earlier.Answered < later.Invoked && previous > revision ? "Revision decreased"
                : previous == revision && !isSameValue ? "Revision reused"
                : previous != revision && isSameValue && !spansChange ? "One value with two revisions"
                : null;
            if (fault is not null) return $"{fault}: {Describe(earlier)}, then {Describe(later)}.";
        }

        return null;
    }
}
