namespace AkkaKv.Storage;

/// <summary>A part of a new value that the key's previous value also contains.</summary>
/// <param name="Offset">Its position in the new value.</param>
/// <param name="PreviousOffset">Its position in the previous value.</param>
/// <param name="Length">Its length in bytes.</param>
public readonly record struct ReusedRange(int Offset, int PreviousOffset, int Length);
