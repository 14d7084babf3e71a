namespace AkkaKv.Protocol;

/// <summary>An application has written to a part of a journal that was being repaired. The repair can be repeated.</summary>
internal sealed class JournalInUseException(string logPrefix)
    : Exception($"An application has written to '{logPrefix}' while it was being repaired.");
