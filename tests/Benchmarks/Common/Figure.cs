namespace AkkaKv.Benchmarks;

/// <summary>One measurement from one round.</summary>
/// <param name="Work">The row label in the report.</param>
/// <param name="Value">The measured value.</param>
/// <param name="Unit">Its unit.</param>
/// <param name="MoreIsBetter">Whether a higher value is better.</param>
/// <param name="IsPartial">Whether a time limit ended the measurement before its work was complete.</param>
internal sealed record Figure(string Work, double Value, string Unit, bool MoreIsBetter, bool IsPartial = false);
