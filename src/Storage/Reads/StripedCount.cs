using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>
/// A reference count for an object that every read holds briefly. A single contended word would cost more than the read, so each core has
/// its own counter on a separate cache line. A holder decrements the same stripe that it incremented.
/// </summary>
/// <remarks>
/// The owner calls <see cref="Retire"/> once. After that, the thread that finds all counters at zero is the last holder. No holder is
/// missed: a holder increments and then checks the retired flag, the owner sets the flag and then checks the counters, and both use full
/// fences, so at least one sees the other. An admitted holder was counted before retirement, so no later check finds zero while it is
/// active. A holder that arrives too late increments briefly and then decrements.
/// </remarks>
internal sealed class StripedCount
{
    /// <summary>128 bytes: two adjacent cache lines, which CPUs prefetch together.</summary>
    private const int WordsPerStripe = 16;

    private const int StripeLimit = 64;

    private static readonly int Stripes =
        (int)Math.Min(StripeLimit, BitOperations.RoundUpToPowerOf2((uint)Environment.ProcessorCount));

    private readonly long[] _counts = new long[(Stripes + 1) * WordsPerStripe];
    private int _retired;
    private int _ended;

    /// <summary>Returns false if retired. In either case, the caller must pass the stripe to <see cref="Leave"/>.</summary>
    public bool TryEnter(out int stripe)
    {
        stripe = Thread.GetCurrentProcessorId() & (Stripes - 1);
        Interlocked.Increment(ref Count(stripe));
        return Volatile.Read(ref _retired) == 0;
    }

    /// <summary>
    /// Undoes one <see cref="TryEnter"/>, even one that returned false. Exactly one call to this method or <see cref="Retire"/> returns
    /// true, and that caller frees the object.
    /// </summary>
    public bool Leave(int stripe)
    {
        Interlocked.Decrement(ref Count(stripe));
        return Volatile.Read(ref _retired) != 0 && IsLast();
    }

    /// <summary>Rejects all future holders. Called once.</summary>
    public bool Retire()
    {
        Interlocked.Exchange(ref _retired, 1);
        return IsLast();
    }

    private bool IsLast()
    {
        for (var stripe = 0; stripe < Stripes; stripe++)
        {
            if (Volatile.Read(ref Count(stripe)) != 0)
                return false;
        }

        return Interlocked.Exchange(ref _ended, 1) == 0;
    }

    /// <summary>The first stripe is skipped, because it shares a cache line with the array's length.</summary>
    private ref long Count(int stripe) => ref _counts[(stripe + 1) * WordsPerStripe];
}
