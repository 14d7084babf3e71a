namespace AkkaKv.Storage;

/// <summary>
/// The end of a file that recovery discarded. It is either a torn append or, in a recycled log that was not closed cleanly, stale data from
/// an earlier log. The two are indistinguishable, and neither contains an acknowledged write.
/// </summary>
/// <param name="File">The path of the file.</param>
/// <param name="Offset">The byte offset of the first invalid record.</param>
/// <param name="Bytes">The number of bytes from that offset to the end of the file.</param>
public sealed record CutTail(string File, long Offset, long Bytes);
