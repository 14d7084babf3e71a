namespace AkkaKv.Fuzz;

/// <summary>Runs inputs through a target, and enforces its allocation limit.</summary>
internal sealed class FuzzRunner
{
    private readonly FuzzTarget _target;

    /// <summary>Runs the seeds once, so that static initialization does not count toward the allocation of a later input.</summary>
    public FuzzRunner(FuzzTarget target)
    {
        _target = target;
        Seeds = [.. target.Seeds()];
        if (Seeds.Count == 0) throw new FuzzSetupException($"{target.GetType().Name} has no seeds.");
        foreach (var seed in Seeds)
        {
            if (seed.Length > FuzzTarget.MaximumInputBytes || !target.Run([.. seed]))
                throw new FuzzSetupException($"A seed of {target.GetType().Name} is invalid or too long: {Convert.ToHexStringLower(seed)}");
        }
    }

    public IReadOnlyList<byte[]> Seeds { get; }

    /// <inheritdoc cref="FuzzTarget.Run"/>
    public bool Run(ReadOnlySpan<byte> input)
    {
        var copy = input.ToArray();
        var before = GC.GetAllocatedBytesForCurrentThread();
        var isAccepted = _target.Run(copy);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        var limit = _target.FixedAllocationBytes + (_target.AllocationPerInputByte * input.Length);
        if (allocated > limit) Assert.Fail($"An input of {input.Length} bytes allocated {allocated} bytes; the limit is {limit}.");
        return isAccepted;
    }
}
