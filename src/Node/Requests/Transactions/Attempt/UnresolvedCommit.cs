using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An attempt that has committed, and whose keys still have its intents. It holds its decision key until they are gone.</summary>
/// <remarks>
/// The next batch of its executor may <em>chain</em> to it: that batch runs on the values that this one has left, and sends its own stages
/// together with these resolves. A key that both write then takes one round instead of two. The carried values are only guesses, because
/// another writer may get in between, so the next batch stages and validates on their tags as it does for any other read.
/// </remarks>
/// <param name="services">The node's services.</param>
/// <param name="decision">The key that records the commit.</param>
/// <param name="staged">The keys that have an intent of the attempt.</param>
/// <param name="state">The keys that the attempt has used.</param>
internal sealed class UnresolvedCommit(
    CommitServices services, DecisionKey decision, HashSet<ReadOnlyMemory<byte>> staged, CommittedState state)
{
    private Task<bool>? _resolving;

    /// <summary>The part of <see cref="CommitServices.Values"/> that this commit releases.</summary>
    public required long HeldBytes { get; init; }

    /// <summary>The size of each key of a large attempt, which is resolved in slices; null for an ordinary attempt.</summary>
    public Func<ReadOnlyMemory<byte>, long>? SliceBytesOf { get; init; }

    /// <summary>The decision's <see cref="KeyLists"/>, which are among the staged keys; null for none.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>>? Lists { get; init; }

    /// <summary>The keys that may still have an intent of this attempt.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Keys => staged;

    public CommittedState State => state;

    /// <summary>True once <see cref="ResolveAsync"/> has been called.</summary>
    public bool IsResolving => _resolving is not null;

    public bool HasIntentIn(ReadOnlyMemory<byte> key) => staged.Contains(key);

    /// <summary>The step that resolves a key, for the next batch to send.</summary>
    public ResolveIntent ResolveOf(ReadOnlyMemory<byte> key) => new(key, decision.Attempt, isCommitted: true);

    /// <summary>Records that a majority has accepted <see cref="ResolveOf"/> a key.</summary>
    public void OnResolved(ReadOnlyMemory<byte> key) => staged.Remove(key);

    /// <summary>Resolves the remaining intents, and returns the decision key. Later calls only wait for the first.</summary>
    public Task ResolveAsync() => SharedTask.JoinAsync(_resolving ??= ResolveRemainingAsync());

    private async ValueTask<bool> TryDeleteListsAsync()
    {
        foreach (var list in Lists ?? [])
        {
            if (!await KeyLists.TryDeleteAsync(services.Steps, list, services.Environment.DefaultDeadline).ConfigureAwait(false))
                return false;
        }

        return true;
    }

    private async Task<bool> ResolveRemainingAsync()
    {
        var isResolved = false;
        try
        {
            var resolving = SliceBytesOf is null
                ? services.Steps.ResolveAsync([.. staged], decision.Attempt, isCommitted: true, services.Environment.DefaultDeadline)
                : services.Steps.ResolveInSlicesAsync(staged, decision.Attempt, isCommitted: true, SliceBytesOf);
            isResolved = await resolving.ConfigureAwait(false) && await TryDeleteListsAsync().ConfigureAwait(false);
            return isResolved;
        }
        finally
        {
            services.Values.Return(HeldBytes);
            // The next attempt with this key would overwrite the only proof that the remaining intents have committed.
            if (!isResolved) decision.IsAbandoned = true;
            await services.Decisions.ReturnAsync(decision).ConfigureAwait(false);
        }
    }
}
