using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Increments its own entry of grow-only counters with the real <see cref="UpdateBatch"/>, and checks the counts that it is told. It takes
/// the place of the <see cref="UpdateQueue"/>, which uses the thread pool.
/// </summary>
internal sealed class CountingClient(Simulation simulation, string name, UpdateBug bug, bool mustSucceed) : IAkkaKvClient
{
    private const int MaximumConflicts = 1_000;

    private readonly ShippedClient _client = new(simulation);
    private readonly SimTime _time = new(simulation.Events);
    private readonly LastWrites _lastWrites = new(new SimTime(simulation.Events));
    private readonly WriteIdSource _writeIds = new(simulation.Chance.Guid());

    /// <summary>The IDs of <see cref="WriteSender"/> are random, so they are replaced with reproducible ones.</summary>
    private readonly Dictionary<WriteId, WriteId> _seededIds = [];

    /// <summary>For each key, the count that the latest successful update returned.</summary>
    private readonly Dictionary<string, int> _acknowledged = [];

    /// <summary>For each key, the number of updates that succeeded or whose outcome is unknown.</summary>
    private readonly Dictionary<string, int> _possible = [];

    public AkkaKvOptions Options { get; } = new() { TimeProvider = new SimTime(simulation.Events) };

    public async Task IncrementAsync(string key, int times)
    {
        for (var done = 0; done < times; done++)
        {
            await _time.PassAsync(simulation.Chance.Between(0, 20_000));
            await IncrementAsync(key);
        }
    }

    public void CheckFinalRead(string key, ClientReply read)
    {
        var count = Merge(read).GetValueOrDefault(name);
        if (count < _acknowledged.GetValueOrDefault(key))
            throw new SimulationFault($"{key} lost an update of {name}: it holds {count}, but {_acknowledged[key]} was acknowledged.");
        CheckNotTooHigh(key, count);
    }

    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        if (request is WriteRequest { WriteId: { } id } write)
        {
            if (!_seededIds.TryGetValue(id.AsFirst(), out var seeded)) _seededIds[id.AsFirst()] = seeded = _writeIds.Next();
            request = write with { WriteId = seeded with { IsRetry = id.IsRetry } };
            if (id.IsRetry && write.Condition == default) simulation.Checker.Cover("update resent without its condition");
        }

        var response = new TaskCompletionSource<ClientReply>();
        _client.Send((ClientRequest)request, (long)(request.Timeout ?? Options.Timeout).TotalMilliseconds, reply =>
        {
            if (reply is Found { IsSloppy: true } or NotFound { IsSloppy: true }) simulation.Checker.Cover("update read sloppily");
            if (request is Get { Context.IsEmpty: false }) simulation.Checker.Cover("update read with the context of its last write");
            if (bug == UpdateBug.TimeoutTakenForConflict && request is Put && reply is RequestTimeout)
                reply = new PreconditionFailed("", "");
            response.SetResult(reply);
        });
        return response.Task;
    }

    public void Close() => _client.Close();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static SortedDictionary<string, int> Merge(ClientReply read)
    {
        var merged = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var version in (read as Found)?.Versions ?? [])
        {
            foreach (var (client, count) in JsonSerializer.Deserialize<Dictionary<string, int>>(version.Value.Span)!)
                merged[client] = Math.Max(count, merged.GetValueOrDefault(client));
        }

        return merged;
    }

    private async Task IncrementAsync(string key)
    {
        var count = 0;
        var update = new PendingUpdate(new AkkaKvWriteOptions(), canMerge: bug != UpdateBug.ConditionRequired, (read, _) =>
        {
            var counts = Merge(read);
            count = counts.GetValueOrDefault(name) + 1;
            counts[name] = count;
            return new Put(key, JsonSerializer.Serialize(counts));
        });
        if (bug == UpdateBug.LastWriteForgotten) _lastWrites.Remove(key);
        for (var conflicts = 0; await UpdateBatch.RunAsync(this, _lastWrites, key, [update]) is not null; conflicts++)
        {
            if (conflicts == MaximumConflicts) throw new SimulationFault($"An update of {key} by {name} never stopped conflicting.");
            simulation.Checker.Cover("update conflicted");
            await _time.PassAsync(simulation.Chance.Between(0, 20_000));
        }

        if (update.Outcome.Task.Exception?.InnerException is { } error) OnFailed(key, error);
        else OnAcknowledged(key, count);
    }

    private void OnFailed(string key, Exception error)
    {
        if (error is not AkkaKvException) throw new SimulationFault($"An update threw an exception: {error}", error);
        if (mustSucceed) throw new SimulationFault($"An update by {name} failed although a put would have succeeded: {error.Message}");
        var isUnknown = error is AkkaKvTimeoutException { Retry: not null };
        if (isUnknown) _possible[key] = _possible.GetValueOrDefault(key) + 1;
        simulation.Checker.Cover(isUnknown ? "update ended with an unknown outcome" : "update rejected");
    }

    private void OnAcknowledged(string key, int count)
    {
        simulation.Checker.Cover("update acknowledged");
        _possible[key] = _possible.GetValueOrDefault(key) + 1;
        if (count <= _acknowledged.GetValueOrDefault(key))
            throw new SimulationFault($"An update of {key} by {name} returned {count}, so it did not build on {_acknowledged[key]}.");
        CheckNotTooHigh(key, count);
        _acknowledged[key] = count;
    }

    private void CheckNotTooHigh(string key, int count)
    {
        var possible = _possible.GetValueOrDefault(key);
        if (count > possible)
            throw new SimulationFault($"An update of {key} by {name} was applied twice: {possible} updates count {count}.");
    }
}
