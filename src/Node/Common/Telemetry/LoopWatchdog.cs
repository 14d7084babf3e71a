using System.Collections.Immutable;
using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds event loops that are stuck, for the health checks. Thread-safe.</summary>
/// <remarks>
/// An iteration runs a bounded number of short work items, so even an overloaded loop completes many per second. A pause of the whole
/// process also makes an iteration long, but that one ends as soon as the process resumes. A loop is therefore stuck only if it is still
/// in the same iteration at a second look.
/// </remarks>
internal sealed class LoopWatchdog
{
    private ImmutableArray<Func<IEnumerable<EventLoop>>> _sources = [];

    /// <summary>How long an iteration may take.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Waits between the two looks.</summary>
    public Func<Task> WaitAsync { get; init; } = () => Task.Delay(500);

    /// <summary>Adds a set of loops, which may start on first use.</summary>
    public void Watch(Func<IEnumerable<EventLoop>> loops) => ImmutableInterlocked.Update(ref _sources, sources => sources.Add(loops));

    /// <summary>Describes a stuck loop, as a clause; null if there is none.</summary>
    public async ValueTask<string?> FindStuckAsync()
    {
        var suspects = _sources.SelectMany(loops => loops())
            .Select(loop => (Loop: loop, Since: loop.WorkingSince))
            .Where(seen => seen.Since != 0 && Stopwatch.GetElapsedTime(seen.Since) > Limit)
            .ToList();
        if (suspects.Count == 0) return null;

        await WaitAsync().ConfigureAwait(false);
        foreach (var (loop, since) in suspects)
        {
            if (loop.WorkingSince != since) continue;
            var seconds = Stopwatch.GetElapsedTime(since).TotalSeconds;
            return FormattableString.Invariant($"its event loop {loop.Name} has been stuck for {seconds:0} s");
        }

        return null;
    }
}
