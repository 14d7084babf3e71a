using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The event log of a run, recorded only when tracing is enabled.</summary>
internal sealed class Trace
{
    private readonly EventQueue _events;
    private readonly List<string> _lines = [];

    public Trace(EventQueue events, bool isOn)
    {
        _events = events;
        IsOn = isOn;
    }

    public bool IsOn { get; }

    public IReadOnlyList<string> Lines => _lines;

    /// <summary>Formats a message concisely.</summary>
    public static string Short(object message) => message switch
    {
        Found found => $"Found {string.Join(" | ", found.Versions.Select(Short))}{(found.IsSloppy ? " sloppy" : "")}",
        VersionedValue version => $"{(version.IsDeleted ? "deleted" : Text(version.Value))} {version.Version}",
        NotFound none => $"NotFound{(none.Context.IsEmpty ? "" : " with context")}",
        Added added => $"Added {added.Number} {added.Version}",
        Acquired acquired => $"Acquired {acquired.FencingToken} {acquired.Version}",
        Updated updated => $"Updated {Text(updated.Value)} {updated.Version}",
        WriteDone done => $"{done.GetType().Name} {done.Version}",
        RequestTimeout => "RequestTimeout",
        RequestFailure failure => $"{failure.Error}: {failure.Message}",
        Get get => $"Get {Text(get.Key)} R={get.R}{(get.Context.IsEmpty ? "" : " floor")}{(get.IsStrict ? " strict" : "")}",
        Acquire acquire => $"Acquire {Text(acquire.Key)} {acquire.Holder.ToString()[..8]} {acquire.FencingToken}",
        Release release => $"Release {Text(release.Key)} {release.Holder.ToString()[..8]}",
        ReadKey read => $"{(read.IsValidation ? "validate" : "ReadKey")} {Text(read.Key)}",
        ReadKeys read => $"{(read.IsSnapshot ? "snapshot" : "ReadKeys")} {string.Join(' ', read.Keys.Select(Text))}",
        KeysRead read => string.Join(", ", read.Registers.Select(register => register is null ? "unsettled" : $"tag {register.Tag}")),
        RegisterVector vector => string.Join(", ", vector.Entries.Select(entry => entry.IsMissing ? "missing" : Short(entry.Accepted))),
        StepVector vector => string.Join(", ", vector.Steps.Select(Short)),
        StepResults results => string.Join(", ", results.Results.Select(result => $"{result.Outcome} {result.Revision}")),
        StageIntent stage => $"stage {Text(stage.Key)} {Short(stage.Intent)} if {stage.ExpectedTag}",
        ResolveIntent resolve => $"{(resolve.IsCommitted ? "apply" : "discard")} {Text(resolve.Key)} {Short(resolve.Attempt)}",
        Intent intent => $"{(intent.Changes == 0 ? "lock" : "intent")} {Short(intent.Attempt)}",
        AttemptId attempt => $"{attempt.Decision.ToString()[..8]}.{attempt.Number}",
        KeyRead read => $"{read.Status} tag {read.Tag}",
        WriteRequest write => $"{write.GetType().Name} {Text(write.Key)} W={write.W}{(write.Context.IsEmpty ? "" : " context")} "
            + $"{write.Condition.Kind} {write.WriteId?.Number}{(write.WriteId?.IsRetry == true ? $" again after {write.AgeMilliseconds} ms" : "")}",
        ReplicaRead read => $"{(read.Lock is null ? "read" : "lock")} {Text(read.Key)}",
        ConditionUnlock unlock => $"unlock {Text(unlock.Key)}",
        ReplicaRecord { Hash: 0 } => "no record",
        ReplicaRecord { Record.IsEmpty: true } => "the same record",
        ReplicaRecord record when RegisterCodec.IsRegister(record.Record) => Short(RegisterCodec.Decode(record.Record)),
        RegisterPrepare prepare => $"prepare {Text(prepare.Key)} {Short(prepare.Ballot)}",
        RegisterAccept accept => $"accept {Text(accept.Key)} {Short(RegisterCodec.Decode(accept.Record))}",
        RegisterQuery query => $"query {Text(query.Key)}",
        RegisterVote { Record.IsEmpty: false } vote => $"yes, {Short(RegisterCodec.Decode(vote.Record))}",
        RegisterVote vote => $"{(vote.IsGranted ? "yes" : "no")}, {Short(vote.Promised)} is promised",
        RegisterRecord record => $"{Short(record.Accepted)} revision {record.Register.Revision} {(record.Register.IsDeleted ? "deleted" : Text(record.Register.Value))}, "
            + $"{Short(record.Promised)} is promised {(record.Register.Intent is { } staged ? Short(staged) : "")}",
        Ballot ballot => string.Create(CultureInfo.InvariantCulture, $"{ballot.Round}.{ballot.Proposer % 1000}"),
        ReplicaRecord record => $"record {RecordCodec.Decode(record.Record)}",
        ReplicaStore store => $"store {Text(store.Key)} {RecordCodec.Decode(store.Record)}{(store.HintFor == default ? "" : $" for {store.HintFor}")}",
        HintSettled settled => $"settled {Text(settled.Key)} for {settled.Target}",
        ChangeSubscribe or ChangeSubscribed or ChangePoll => message.ToString()!,
        ChangePage page => $"logged {page.Changes.Length} changes through {page.Through}{(page.HasGap ? ", with a gap" : "")}",
        ChangeBatch batch => $"changed {string.Join(' ', batch.Changes.Select(change => Text(change.Key)))} through {batch.Through}",
        ReplicaRefusal refusal => $"refused: {refusal.Reason}",
        _ => message.GetType().Name,
    };

    public void Add(string what)
    {
        if (IsOn) _lines.Add(string.Create(CultureInfo.InvariantCulture, $"{_events.Now / 1000.0,10:0.000} ms  {what}"));
    }

    private static string Text(ReadOnlyMemory<byte> key) => string.Concat(Encoding.UTF8.GetString(key.Span).Select(c => char.IsControl(c) ? '.' : c));
}
