using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Reads and writes vectors of steps, and their results, without the generated types.</summary>
internal static class StepVectorWire
{
    public static void Write(ref WireWriter writer, StepVector vector)
    {
        foreach (var step in vector.Steps)
        {
            var size = default(WireWriter);
            WriteStep(ref size, step);
            writer.Begin(step is StageIntent ? Wire.StepVector.StagesFieldNumber : Wire.StepVector.ResolvesFieldNumber, size.Length);
            WriteStep(ref writer, step);
        }
    }

    /// <summary>Keeps the steps in the order of their fields, which the generated type would lose.</summary>
    public static StepVector ReadVector(WireReader reader)
    {
        var steps = ImmutableArray.CreateBuilder<WriteRequest>();
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.StepVector.StagesFieldNumber, WireType.Bytes))
                steps.Add(IntentWire.ReadStage(reader.Part()));
            else if ((reader.Field, reader.Type) is (Wire.StepVector.ResolvesFieldNumber, WireType.Bytes))
                steps.Add(IntentWire.ReadResolve(reader.Part()));
            else
                reader.Skip();
            CheckCount(steps.Count);
        }

        return steps.Count > 0 ? new StepVector(steps.DrainToImmutable()) : throw new InvalidDataException("a vector has no steps");
    }

    public static void Write(ref WireWriter writer, StepResults results)
    {
        foreach (var result in results.Results)
        {
            var size = default(WireWriter);
            Write(ref size, result);
            writer.Begin(Wire.StepResults.ResultsFieldNumber, size.Length);
            Write(ref writer, result);
        }
    }

    public static StepResults ReadResults(WireReader reader)
    {
        var results = ImmutableArray.CreateBuilder<StepResult>();
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.StepResults.ResultsFieldNumber, WireType.Bytes))
                results.Add(ReadResult(reader.Part()));
            else
                reader.Skip();
            CheckCount(results.Count);
        }

        return new StepResults(results.DrainToImmutable());
    }

    private static void WriteStep(ref WireWriter writer, WriteRequest step)
    {
        if (step is StageIntent stage) IntentWire.Write(ref writer, stage);
        else IntentWire.Write(ref writer, (ResolveIntent)step);
    }

    private static void Write(ref WireWriter writer, StepResult result)
    {
        writer.Number(Wire.StepResult.OutcomeFieldNumber, (uint)result.Outcome);
        writer.Number(Wire.StepResult.RevisionFieldNumber, result.Revision);
    }

    private static StepResult ReadResult(WireReader reader)
    {
        var result = default(StepResult);
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.StepResult.OutcomeFieldNumber, WireType.Varint))
                result = result with { Outcome = (StepOutcome)reader.Number32() };
            else if ((reader.Field, reader.Type) is (Wire.StepResult.RevisionFieldNumber, WireType.Varint))
                result = result with { Revision = reader.Varint() };
            else
                reader.Skip();
        }

        return result;
    }

    private static void CheckCount(int count)
    {
        if (count > StepVector.MaximumSteps) throw new InvalidDataException($"a vector has more than {StepVector.MaximumSteps} steps");
    }
}
