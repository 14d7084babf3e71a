namespace AkkaKv.Cli;

/// <summary>A possible completion of the last word on a command line.</summary>
/// <param name="Word">The word. It ends in <c>=</c> if a value follows.</param>
/// <param name="Description">A short description, or empty if the word is self-explanatory.</param>
internal readonly record struct Candidate(string Word, string Description = "");
