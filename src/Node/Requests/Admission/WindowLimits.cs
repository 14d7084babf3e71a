namespace AkkaKv.Node;

/// <summary>Limits the requests that one event loop has in flight in a <see cref="RequestWindow"/>.</summary>
/// <param name="ReadBytes">The memory for the responses to the window's reads, on all loops together.</param>
/// <param name="Loops">The number of loops. Each gets an equal part.</param>
internal sealed record WindowLimits(long ReadBytes, int Loops)
{
    /// <summary>How many more requests the loop may send. It is positive if none is in flight, so no loop waits for another.</summary>
    public int RoomFor(int inFlight, Admission admission)
    {
        // The last quarter of the limit is left for the other listeners, and they cannot take the first eighth from this one.
        var unused = ((admission.Limit * 3 / 4) - Math.Max(admission.Count, inFlight)) / Loops;
        var reserved = (admission.Limit / 8 / Loops) + 1;
        return Math.Max(unused, reserved - inFlight);
    }

    /// <summary>How many reads the loop may have in flight.</summary>
    public int ReadLimit(ReadLimiter reads) => Math.Max(1, reads.ReadsWithin(ReadBytes) / Loops);
}
