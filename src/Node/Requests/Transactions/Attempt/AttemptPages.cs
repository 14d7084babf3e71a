using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The pages that one <see cref="CommitAttempt"/> has loaded. They need no validation: their head has their checksums.</summary>
/// <remarks>A large attempt spills earlier pages before it loads more. Beyond a limit it drops them, so it can read any amount.</remarks>
internal sealed class AttemptPages(CommitServices services, AttemptSteps steps, ValueMemory memory)
{
    /// <summary>This many pages of the usual size fit in the response to a <see cref="ReadKeys"/>.</summary>
    private const int PagesPerVector = 128;

    private const int VectorsInFlight = 2;
    private const int KeptPagesLimit = 65_536;
    private const long KeptBytesLimit = 512 * 1024 * 1024;

    private readonly Dictionary<ReadOnlyMemory<byte>, StoredValue?> _pages = new(KeyComparer.Instance);
    private readonly List<ReadOnlyMemory<byte>> _resident = [];
    private long _residentBytes;

    public bool Contains(ReadOnlyMemory<byte> key) => _pages.ContainsKey(key);

    /// <summary>The page may have been spilled.</summary>
    public StoredValue? Find(ReadOnlyMemory<byte> key) => _pages.GetValueOrDefault(key);

    public ValueTask LoadAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys)
    {
        if (keys.Count == 0) return default;
        if (steps.Large is { } large && _residentBytes > services.Environment.Sizes.ResidentBytes) Evict(large);
        return StepSender.ForEachAsync([.. keys.Chunk(PagesPerVector)], LoadTogetherAsync, VectorsInFlight);
    }

    private async ValueTask LoadTogetherAsync(ReadOnlyMemory<byte>[] keys)
    {
        var together = await steps.TryReadTogetherAsync(keys).ConfigureAwait(false);
        List<ReadOnlyMemory<byte>> unsettled = [];
        for (var index = 0; index < keys.Length; index++)
        {
            if (together?.Registers[index] is { } register) Keep(keys[index], RegisterIntents.ValueOf(register, together.Now));
            else unsettled.Add(keys[index]);
        }

        await StepSender.ForEachAsync(unsettled, LoadAloneAsync).ConfigureAwait(false);
    }

    private async ValueTask LoadAloneAsync(ReadOnlyMemory<byte> key)
    {
        if (await steps.SendAsync(new ReadKey(key)).ConfigureAwait(false) is { } read) Keep(key, read.Value);
    }

    private void Keep(ReadOnlyMemory<byte> key, StoredValue? page)
    {
        if (steps.HasFailed) return;
        var bytes = key.Length + (page?.Bytes.Length ?? 0);
        _pages[key] = page;
        _residentBytes += bytes;
        services.Pages.Update(key, page);
        steps.RecordProgress();
        if (steps.Large is not null) _resident.Add(key);
        else if (_residentBytes > steps.Limits.ReadBytes) steps.Fail(AttemptSteps.Outgrown);
        else if (!memory.TryHold(bytes)) steps.Fail(ValueMemory.Scarce);
    }

    private void Evict(LargeWorkspace large)
    {
        var mayKeep = _pages.Count <= KeptPagesLimit && large.SpilledBytes <= KeptBytesLimit;
        foreach (var key in _resident)
        {
            if (mayKeep && Find(key) is { } page && large.TrySpill(page.Bytes) is { } spilled) _pages[key] = new StoredValue(spilled);
            else _pages.Remove(key);
        }

        _resident.Clear();
        _residentBytes = 0;
    }
}
